# Tests with real processes: each script is one sentence of what the store promises. They find the programs in $BIN.
TEST_EXTENSIONS = .sh
AM_TESTS_ENVIRONMENT = BIN='$(abs_top_builddir)'; export BIN;
integration_tests = \
	test/integration/backup.sh \
	test/integration/bench.sh \
	test/integration/busy-journal.sh \
	test/integration/check.sh \
	test/integration/chaos-can-fail.sh \
	test/integration/chaos-many-shards.sh \
	test/integration/chaos.sh \
	test/integration/clock-jump.sh \
	test/integration/clock-rate.sh \
	test/integration/cluster-health.sh \
	test/integration/config.sh \
	test/integration/completion.sh \
	test/integration/consistency.sh \
	test/integration/container-health.sh \
	test/integration/count-exactly.sh \
	test/integration/bounded-memory.sh \
	test/integration/damaged-journal.sh \
	test/integration/data-commands.sh \
	test/integration/defrag.sh \
	test/integration/failed-calls.sh \
	test/integration/failed-disk.sh \
	test/integration/docs-pages.sh \
	test/integration/drift.sh \
	test/integration/feature-level.sh \
	test/integration/failover.sh \
	test/integration/few-links.sh \
	test/integration/five-nodes.sh \
	test/integration/full-disk-delete.sh \
	test/integration/full-disk.sh \
	test/integration/garbage.sh \
	test/integration/hammer-can-fail.sh \
	test/integration/import-export.sh \
	test/integration/hostile-cli.sh \
	test/integration/hostile-http.sh \
	test/integration/hostile-native.sh \
	test/integration/hostile-peer.sh \
	test/integration/hostile-resp.sh \
	test/integration/http.sh \
	test/integration/import-scan.sh \
	test/integration/instructions.sh \
	test/integration/kill-all.sh \
	test/integration/leader-spread.sh \
	test/integration/libdkv.sh \
	test/integration/local-cluster.sh \
	test/integration/lock.sh \
	test/integration/log-dump.sh \
	test/integration/logs.sh \
	test/integration/long-timeout.sh \
	test/integration/long-values.sh \
	test/integration/lost-directory.sh \
	test/integration/lost-files.sh \
	test/integration/manuals.sh \
	test/integration/many-partial.sh \
	test/integration/member-replace.sh \
	test/integration/metrics.sh \
	test/integration/microbenchmarks.sh \
	test/integration/narrow-client.sh \
	test/integration/narrow-nodes.sh \
	test/integration/no-memory.sh \
	test/integration/no-quorum.sh \
	test/integration/odd-machine.sh \
	test/integration/one-link.sh \
	test/integration/one-node.sh \
	test/integration/only-replicas.sh \
	test/integration/paused-client.sh \
	test/integration/paused-leader.sh \
	test/integration/put-get-delete.sh \
	test/integration/recover-apply.sh \
	test/integration/recover.sh \
	test/integration/refusals.sh \
	test/integration/replace-wait.sh \
	test/integration/request-id.sh \
	test/integration/resp.sh \
	test/integration/resp-cut-off.sh \
	test/integration/resp-multi.sh \
	test/integration/rolling-restart.sh \
	test/integration/rotten-disk.sh \
	test/integration/sigterm.sh \
	test/integration/slow-disks.sh \
	test/integration/slow-follower.sh \
	test/integration/small-node.sh \
	test/integration/snapshot-disk.sh \
	test/integration/snapshot-follower.sh \
	test/integration/snapshot-kill.sh \
	test/integration/snapshot-memory.sh \
	test/integration/stuck-reader.sh \
	test/integration/tally-can-fail.sh \
	test/integration/terminal.sh \
	test/integration/two-clusters.sh \
	test/integration/txn.sh \
	test/integration/unreadable.sh \
	test/integration/watch-set-back.sh \
	test/integration/watch.sh \
	test/integration/wrong-address.sh
TESTS += $(integration_tests)
if WITH_CHECK
TESTS += test/integration/sim-controls.sh
endif
EXTRA_DIST += test/integration/sim-controls.sh
EXTRA_DIST += $(integration_tests) test/lib/bytes.sh test/lib/chaos.sh test/lib/clock.sh test/lib/cluster.sh \
	test/lib/disk.sh test/lib/network.sh test/lib/peers.sh test/lib/relay.sh test/lib/talk.sh \
	test/bench/etcd.go \
	test/data/resp test/integration/resp-clients.py test/integration/resp-hiredis.c \
	test/integration/resp-multi.py test/integration/resp-random.py \
	test/web/.npmrc test/web/api.js test/web/browser.js test/web/install test/web/package.json test/web/package-lock.json
