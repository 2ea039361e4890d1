# src/check/local.mk - histories and whether they are linearizable. (Not libcheck.a: that is the unit-test library's name.)
noinst_LIBRARIES += libhistory.a
libhistory_a_SOURCES = \
	src/check/check.c src/check/check.h \
	src/check/facts.c src/check/facts.h \
	src/check/history.c src/check/history.h \
	src/check/intern.c src/check/intern.h \
	src/check/memo.c src/check/memo.h \
	src/check/model.c src/check/model.h \
	src/check/problem.c src/check/problem.h \
	src/check/record.c src/check/record.h \
	src/check/record_fact.c src/check/record_fact.h \
	src/check/report.c src/check/report.h \
	src/check/rules.c src/check/rules.h src/check/rules_internal.h \
	src/check/rules_locks.c src/check/rules_pages.c src/check/rules_reads.c \
	src/check/rules_ttl.c src/check/rules_watch.c \
	src/check/search.c src/check/search.h \
	src/check/subset.c src/check/subset.h \
	src/check/window.c src/check/window.h

# Not run by `make check`: how fast and how large.
noinst_PROGRAMS += bench_check
bench_check_SOURCES = test/bench/check.c
bench_check_LDADD = libhistory.a libproto.a libbase.a $(JANSSON_LIBS) $(XXHASH_LIBS)
