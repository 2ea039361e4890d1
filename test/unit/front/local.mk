check_PROGRAMS += test_front
TESTS += test_front

test_front_SOURCES = \
	test/unit/front/ask.c \
	test/unit/front/ask.h \
	test/unit/front/guest.c \
	test/unit/front/guest.h \
	test/unit/front/main.c \
	test/unit/front/say.c \
	test/unit/front/say.h \
	test/unit/front/suites.h \
	test/unit/front/test_apart.c \
	test/unit/front/test_applying.c \
	test/unit/front/test_backlog.c \
	test/unit/front/test_backup.c \
	test/unit/front/test_carry.c \
	test/unit/front/test_cluster.c \
	test/unit/front/test_bounds.c \
	test/unit/front/test_bulkhead.c \
	test/unit/front/test_copies.c \
	test/unit/front/test_crowd.c \
	test/unit/front/test_cursors.c \
	test/unit/front/test_deadlines.c \
	test/unit/front/test_disks.c \
	test/unit/front/test_door.c \
	test/unit/front/test_drift.c \
	test/unit/front/test_elections.c \
	test/unit/front/test_fetch.c \
	test/unit/front/test_finds.c \
	test/unit/front/test_flood.c \
	test/unit/front/test_follower.c \
	test/unit/front/test_headroom.c \
	test/unit/front/test_http.c \
	test/unit/front/test_http_head.c \
	test/unit/front/test_http_watch.c \
	test/unit/front/test_lives.c \
	test/unit/front/test_majority.c \
	test/unit/front/test_many.c \
	test/unit/front/test_metrics.c \
	test/unit/front/test_moments.c \
	test/unit/front/test_once.c \
	test/unit/front/test_ops.c \
	test/unit/front/test_request_log.c \
	test/unit/front/test_resp.c \
	test/unit/front/test_resp_bundle.c \
	test/unit/front/test_resp_large.c \
	test/unit/front/test_resp_multi.c \
	test/unit/front/test_resp_order.c \
	test/unit/front/test_rest.c \
	test/unit/front/test_rounds.c \
	test/unit/front/test_router.c \
	test/unit/front/test_scan.c \
	test/unit/front/test_scrub.c \
	test/unit/front/test_sessions.c \
	test/unit/front/test_silent.c \
	test/unit/front/test_snapshots.c \
	test/unit/front/test_steady.c \
	test/unit/front/test_watch.c \
	test/unit/front/test_watch_fair.c \
	test/unit/front/test_watch_load.c \
	test/unit/front/watcher.c \
	test/unit/front/watcher.h \
	test/unit/front/web.c \
	test/unit/front/web.h \
	$(simulated_nodes)
test_front_LDADD = libtest.a libbackup.a libfront.a libpages.a libshard.a librepl.a libwal.a libpeer.a libstore.a libtopo.a libproto.a libbase.a \
	$(CHECK_LIBS) $(RAFT_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)
