noinst_LIBRARIES += libstore.a
libstore_a_SOURCES = \
	src/store/apply.c src/store/apply_internal.h \
	src/store/apply_key.c \
	src/store/apply_lock.c \
	src/store/apply_many.c \
	src/store/apply_txn.c \
	src/store/answers.c src/store/answers.h \
	src/store/depends.c src/store/depends.h \
	src/store/due.c src/store/due.h \
	src/store/events.c src/store/events.h \
	src/store/locks.c src/store/locks.h \
	src/store/node.c src/store/node.h \
	src/store/order.h \
	src/store/reclaim.c src/store/reclaim.h \
	src/store/record.c src/store/record.h \
	src/store/snapshot.c src/store/snapshot.h \
	src/store/state.c src/store/state.h src/store/state_internal.h \
	src/store/state_load.c \
	src/store/sweep.c src/store/sweep.h \
	src/store/tree.c src/store/tree.h

# Not installed and no tests: their figures are in doc/notes/store.md.
noinst_PROGRAMS += bench_store
bench_store_SOURCES = test/bench/store.c
bench_store_LDADD = libstore.a libbase.a
noinst_PROGRAMS += bench_state
bench_state_SOURCES = test/bench/state.c
bench_state_LDADD = libstore.a libtopo.a libproto.a libbase.a $(XXHASH_LIBS) $(LZ4_LIBS)
noinst_PROGRAMS += bench_snapshot
bench_snapshot_SOURCES = test/bench/snapshot.c
bench_snapshot_LDADD = libstore.a libtopo.a libproto.a libbase.a $(XXHASH_LIBS) $(LZ4_LIBS)
noinst_PROGRAMS += bench_answers
bench_answers_SOURCES = test/bench/answers.c
bench_answers_LDADD = libstore.a libproto.a libbase.a
