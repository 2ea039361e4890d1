# src/net/local.mk - what makes libnet.a.
noinst_LIBRARIES += libnet.a
libnet_a_SOURCES = \
	src/net/dial.c \
	src/net/direct.c \
	src/net/direct.h \
	src/net/disk.c \
	src/net/jobs.c \
	src/net/listen.c \
	src/net/lockfile.c \
	src/net/lockfile.h \
	src/net/loop.c \
	src/net/lowat.c \
	src/net/lowat.h \
	src/net/net.h \
	src/net/net_internal.h \
	src/net/process.c \
	src/net/process.h \
	src/net/tcp.c \
	src/net/web.c \
	src/net/web_ask.c \
	src/net/web_conn.c \
	src/net/web_head.c \
	src/net/web_head.h \
	src/net/web_internal.h \
	src/net/web_taken.c \
	src/net/web_taken.h
