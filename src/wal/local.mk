noinst_LIBRARIES += libwal.a
libwal_a_SOURCES = \
	src/wal/batch.c src/wal/batch.h \
	src/wal/gather.c src/wal/gather.h \
	src/wal/journal.c src/wal/journal.h src/wal/journal_internal.h src/wal/journal_put.c \
	src/wal/keep.c src/wal/keep.h \
	src/wal/record.c src/wal/record.h \
	src/wal/replay.c src/wal/replay.h \
	src/wal/segment.c src/wal/segment.h \
	src/wal/snapfile.c src/wal/snapfile.h \
	src/wal/spare.c src/wal/spare.h

# What packing batches costs.
noinst_PROGRAMS += bench_journal
bench_journal_SOURCES = test/bench/journal.c
bench_journal_LDADD = libwal.a libbase.a $(LZ4_LIBS)

# Not installed and no test: what the loop and the journal feel of a snapshot that is written.
noinst_PROGRAMS += bench_pause
bench_pause_SOURCES = test/bench/pause.c
bench_pause_LDADD = libwal.a libnet.a libstore.a libtopo.a libproto.a libbase.a $(UV_LIBS) $(URING_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS) -lpthread
