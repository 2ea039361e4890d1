check_PROGRAMS += test_dkvctl
TESTS += test_dkvctl
test_dkvctl_SOURCES = \
	test/unit/dkvctl/main.c test/unit/dkvctl/suites.h \
	test/unit/dkvctl/test_bench_wire.c \
	test/unit/dkvctl/test_input.c \
	test/unit/dkvctl/test_jsonl.c \
	test/unit/dkvctl/test_line.c \
	test/unit/dkvctl/test_local.c \
	test/unit/dkvctl/test_order.c \
	test/unit/dkvctl/test_past.c \
	test/unit/dkvctl/test_progress.c \
	test/unit/dkvctl/test_txn_text.c \
	test/unit/dkvctl/test_window.c \
	test/unit/dkvctl/test_words.c \
	test/unit/dkvctl/test_workload.c \
	src/dkvctl/bench_wire.c src/dkvctl/bench_wire.h \
	src/dkvctl/input.c src/dkvctl/input.h \
	src/dkvctl/jsonl.c src/dkvctl/jsonl.h \
	src/dkvctl/line.c src/dkvctl/line.h \
	src/dkvctl/local.h src/dkvctl/local_conf.c \
	src/dkvctl/order.c src/dkvctl/order.h \
	src/dkvctl/output.c src/dkvctl/output.h \
	src/dkvctl/past.c src/dkvctl/past.h \
	src/dkvctl/progress.c src/dkvctl/progress.h \
	src/dkvctl/txn_text.c src/dkvctl/txn_text.h \
	src/dkvctl/window.c src/dkvctl/window.h \
	src/dkvctl/words.c src/dkvctl/words.h \
	src/dkvctl/workload.c src/dkvctl/workload.h
test_dkvctl_LDADD = libproto.a libbase.a $(CHECK_LIBS) $(JANSSON_LIBS) $(MSGPACK_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS) -lm
