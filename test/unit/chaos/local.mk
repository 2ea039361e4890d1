# test/unit/chaos/local.mk - unit tests of chaos.
check_PROGRAMS += test_chaos
TESTS += test_chaos
test_chaos_SOURCES = \
	test/unit/chaos/main.c test/unit/chaos/suites.h \
	test/unit/chaos/test_schedule.c test/unit/chaos/test_trace.c
test_chaos_LDADD = libchaos.a libhistory.a libtopo.a libproto.a libbase.a \
	$(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(CHECK_LIBS)
