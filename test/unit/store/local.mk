check_PROGRAMS += test_store
TESTS += test_store
test_store_SOURCES = \
	test/unit/store/main.c \
	test/unit/store/stream.c test/unit/store/stream.h \
	test/unit/store/table.c test/unit/store/table.h \
	test/unit/store/test_answers.c \
	test/unit/store/test_apply.c \
	test/unit/store/test_apply_many.c \
	test/unit/store/test_depends.c \
	test/unit/store/test_events.c \
	test/unit/store/test_locks.c \
	test/unit/store/test_node.c \
	test/unit/store/test_reclaim.c \
	test/unit/store/test_snapshot.c \
	test/unit/store/test_snapshot_tables.c \
	test/unit/store/test_snapshot_thread.c \
	test/unit/store/test_state.c \
	test/unit/store/test_sweep.c \
	test/unit/store/test_tree.c \
	test/unit/store/test_twin.c
test_store_CPPFLAGS = $(AM_CPPFLAGS) -DTEST_DATA='"$(abs_top_srcdir)/test/data"'
test_store_LDADD = libstore.a libtopo.a libproto.a libbase.a $(XXHASH_LIBS) $(LZ4_LIBS) $(CHECK_LIBS) -lpthread
EXTRA_DIST += test/data/snapshot
