# test/unit/net/local.mk - what makes test_net.
check_PROGRAMS += test_net
TESTS += test_net
test_net_SOURCES = \
	test/lib/resolver.c test/lib/resolver.h \
	test/unit/net/fixture.c \
	test/unit/net/fixture.h \
	test/unit/net/main.c \
	test/unit/net/test_dial.c \
	test/unit/net/test_direct.c \
	test/unit/net/test_disk.c \
	test/unit/net/test_jobs.c \
	test/unit/net/test_lockfile.c \
	test/unit/net/test_loop.c \
	test/unit/net/test_lowat.c \
	test/unit/net/test_process.c \
	test/unit/net/test_tcp.c \
	test/unit/net/test_web.c \
	test/unit/net/test_web_turns.c
test_net_LDADD = libnet.a libbase.a $(UV_LIBS) $(URING_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS) $(MICROHTTPD_LIBS) $(CHECK_LIBS)
