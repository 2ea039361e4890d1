bin_PROGRAMS += dkvd

dkvd_SOURCES = \
	src/dkvd/conf_file.c \
	src/dkvd/conf_file.h \
	src/dkvd/defrag.c \
	src/dkvd/defrag.h \
	src/dkvd/machine.c \
	src/dkvd/machine.h \
	src/dkvd/main.c \
	src/dkvd/options.c \
	src/dkvd/options.h \
	src/dkvd/server.c \
	src/dkvd/server.h
dkvd_LDFLAGS = $(HARDEN_LDFLAGS)
dkvd_LDADD = libfront.a libpages.a libshard.a librepl.a libwal.a libpeer.a libnet.a libstore.a libtopo.a libproto.a libbase.a \
	$(UV_LIBS) $(URING_LIBS) $(RAFT_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS) $(MICROHTTPD_LIBS)

# systemd looks below lib, whatever libdir is called, and knows no variables in a path.
systemdunitdir = $(prefix)/lib/systemd/system
systemdunit_DATA = doc/dkvd.service
EXTRA_DIST += doc/dkvd.service.in
CLEANFILES += doc/dkvd.service
doc/dkvd.service: doc/dkvd.service.in Makefile
	$(AM_V_GEN)sed 's|[@]bindir[@]|$(bindir)|' $(srcdir)/doc/dkvd.service.in >$@
