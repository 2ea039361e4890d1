# src/chaos/local.mk - load that writes down what it saw, and faults to go with it.
noinst_LIBRARIES += libchaos.a
libchaos_a_SOURCES = \
	src/chaos/load.c src/chaos/load.h \
	src/chaos/schedule.c src/chaos/schedule.h \
	src/chaos/relay.c src/chaos/relay.h \
	src/chaos/trace.c src/chaos/trace.h src/chaos/trace_internal.h \
	src/chaos/trace_begin.c src/chaos/trace_next.c
