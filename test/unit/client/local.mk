check_PROGRAMS += test_client
TESTS += test_client
test_client_SOURCES = \
	test/lib/resolver.c test/lib/resolver.h \
	test/unit/client/main.c test/unit/client/suites.h \
	test/unit/client/answerer.c test/unit/client/answerer.h \
	test/unit/client/rig.c test/unit/client/rig.h \
	test/unit/client/test_client.c \
	test/unit/client/test_direct.c \
	test/unit/client/test_distance.c \
	test/unit/client/test_dkv.c \
	test/unit/client/test_dkv_threads.c \
	test/unit/client/test_lookup.c \
	test/unit/client/test_once.c \
	test/unit/client/test_pause.c \
	test/unit/client/test_route.c \
	test/unit/client/test_uv.c
test_client_LDADD = libclient.a libtopo.a libproto.a libbase.a $(CHECK_LIBS) $(UV_LIBS) $(MSGPACK_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS) -lpthread
