check_PROGRAMS += test_dkvd
TESTS += test_dkvd

test_dkvd_SOURCES = \
	test/unit/dkvd/main.c test/unit/dkvd/suites.h \
	test/unit/dkvd/test_conf_file.c \
	test/unit/dkvd/test_defrag.c \
	test/unit/dkvd/test_machine.c \
	test/unit/dkvd/test_options.c \
	test/unit/front/ask.c test/unit/front/ask.h \
	$(simulated_nodes) \
	src/dkvd/conf_file.c src/dkvd/conf_file.h \
	src/dkvd/defrag.c src/dkvd/defrag.h \
	src/dkvd/machine.c src/dkvd/machine.h \
	src/dkvd/options.c src/dkvd/options.h
test_dkvd_LDADD = libtest.a libfront.a libpages.a libshard.a librepl.a libwal.a libpeer.a libstore.a libtopo.a libproto.a libbase.a \
	$(CHECK_LIBS) $(RAFT_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)
