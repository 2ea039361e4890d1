check_PROGRAMS += test_shard
TESTS += test_shard

test_shard_SOURCES = \
	test/unit/shard/main.c \
	test/unit/shard/suites.h \
	test/unit/shard/test_age.c \
	test/unit/shard/test_drift.c \
	test/unit/shard/test_floor.c \
	test/unit/shard/test_join.c \
	test/unit/shard/test_leadership.c \
	test/unit/shard/test_maps.c \
	test/unit/shard/test_meta.c \
	test/unit/shard/test_pipeline.c \
	test/unit/shard/test_reconcile.c \
	test/unit/shard/test_room.c \
	test/unit/shard/test_saved.c \
	test/unit/shard/test_snapshot_load.c \
	test/unit/shard/test_snapshot_wire.c
test_shard_LDADD = libtest.a libshard.a librepl.a libwal.a libpeer.a libstore.a libtopo.a libproto.a libbase.a \
	$(CHECK_LIBS) $(RAFT_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)
