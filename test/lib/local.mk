check_LIBRARIES += libtest.a
libtest_a_SOURCES = \
	test/lib/allocated.h \
	test/lib/asserts.h \
	test/lib/caught.c test/lib/caught.h \
	test/lib/memdisk.c test/lib/memdisk.h \
	test/lib/memjobs.c test/lib/memjobs.h \
	test/lib/pipe.c test/lib/pipe.h \
	test/lib/ring_of.h \
	test/lib/seeds.c test/lib/seeds.h \
	test/lib/sweep_all.h
