bin_PROGRAMS += dkvctl
dist_man_MANS += doc/dkvctl.1
dkvctl_SOURCES = \
	src/dkvctl/backup_file.c src/dkvctl/backup_file.h \
	src/dkvctl/bench.h src/dkvctl/bench_load.c src/dkvctl/bench_native.c src/dkvctl/bench_raw.c src/dkvctl/bench_report.c \
	src/dkvctl/bench_wire.c src/dkvctl/bench_wire.h \
	src/dkvctl/chaos.c src/dkvctl/chaos.h src/dkvctl/chaos_nodes.c src/dkvctl/chaos_say.c \
	src/dkvctl/child.c src/dkvctl/child.h \
	src/dkvctl/cmd_backup.c \
	src/dkvctl/cmd_bench.c \
	src/dkvctl/cmd_chaos.c \
	src/dkvctl/cmd_check.c \
	src/dkvctl/cmd_cluster.c \
	src/dkvctl/cmd_completion.c \
	src/dkvctl/cmd_delete.c \
	src/dkvctl/cmd_export.c \
	src/dkvctl/cmd_get.c \
	src/dkvctl/cmd_health.c \
	src/dkvctl/cmd_import.c \
	src/dkvctl/cmd_incr.c \
	src/dkvctl/cmd_leader.c \
	src/dkvctl/cmd_lock.c \
	src/dkvctl/cmd_log.c \
	src/dkvctl/cmd_member.c \
	src/dkvctl/cmd_metrics.c \
	src/dkvctl/cmd_mget.c \
	src/dkvctl/cmd_put.c \
	src/dkvctl/cmd_recover.c \
	src/dkvctl/cmd_restore.c \
	src/dkvctl/cmd_ring.c \
	src/dkvctl/cmd_scan.c \
	src/dkvctl/cmd_shard.c \
	src/dkvctl/cmd_status.c \
	src/dkvctl/cmd_txn.c \
	src/dkvctl/cmd_watch.c \
	src/dkvctl/complete.c src/dkvctl/complete.h \
	src/dkvctl/ctl.c src/dkvctl/ctl.h src/dkvctl/ctl_lines.c src/dkvctl/ctl_run.c \
	src/dkvctl/data.c src/dkvctl/data.h \
	src/dkvctl/datadir.c src/dkvctl/datadir.h \
	src/dkvctl/edit.c src/dkvctl/edit.h \
	src/dkvctl/import.c src/dkvctl/import.h src/dkvctl/import_internal.h src/dkvctl/import_send.c \
	src/dkvctl/input.c src/dkvctl/input.h \
	src/dkvctl/judge.c src/dkvctl/judge.h \
	src/dkvctl/jsonl.c src/dkvctl/jsonl.h \
	src/dkvctl/keeper.c src/dkvctl/keeper.h \
	src/dkvctl/line.c src/dkvctl/line.h \
	src/dkvctl/local.h src/dkvctl/local_conf.c src/dkvctl/local_node.c src/dkvctl/local_ready.c \
	src/dkvctl/main.c \
	src/dkvctl/order.c src/dkvctl/order.h \
	src/dkvctl/outfile.c src/dkvctl/outfile.h \
	src/dkvctl/output.c src/dkvctl/output.h \
	src/dkvctl/pages.c src/dkvctl/pages.h \
	src/dkvctl/past.c src/dkvctl/past.h \
	src/dkvctl/progress.c src/dkvctl/progress.h \
	src/dkvctl/prompt.c src/dkvctl/prompt.h \
	src/dkvctl/recover_apply.c src/dkvctl/recover_apply.h \
	src/dkvctl/seen.c src/dkvctl/seen.h \
	src/dkvctl/session.c src/dkvctl/session.h \
	src/dkvctl/txn_text.c src/dkvctl/txn_text.h \
	src/dkvctl/watchdog.c src/dkvctl/watchdog.h \
	src/dkvctl/window.c src/dkvctl/window.h \
	src/dkvctl/words.c src/dkvctl/words.h \
	src/dkvctl/workload.c src/dkvctl/workload.h
dkvctl_LDFLAGS = $(HARDEN_LDFLAGS)
dkvctl_LDADD = libchaos.a libclient.a libbackup.a librecover.a libshard.a librepl.a libnet.a libwal.a libpeer.a libstore.a libtopo.a libhistory.a libproto.a libbase.a \
	$(UV_LIBS) $(URING_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS) $(EDIT_LIBS) -lm
