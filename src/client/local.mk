noinst_LIBRARIES += libclient.a
libclient_a_CFLAGS = $(SHARED_CFLAGS)
libclient_a_SOURCES = \
	src/client/backoff.c src/client/backoff.h \
	src/client/client.c src/client/client.h src/client/client_internal.h \
	src/client/dkv.c src/client/dkv_ask.c src/client/dkv_internal.h src/client/dkv_take.c include/dkv.h \
	src/client/hello.c src/client/hello.h \
	src/client/identity.c src/client/identity.h \
	src/client/patience.c \
	src/client/pool.c \
	src/client/route.c src/client/route.h \
	src/client/uv.c src/client/uv_internal.h \
	src/client/uv_crew.c src/client/uv_crew.h \
	src/client/uv_lookup.c src/client/uv_lookup.h \
	src/client/uv_socket.c

# libdkv: the same code behind include/dkv.h as a shared library. What it needs is position independent and hides its
# symbols (SHARED_CFLAGS), so one link makes it and no libtool is needed. It is never unloaded (nodelete): the thread
# of a lookup may outlive its client.
include_HEADERS = include/dkv.h
dist_man_MANS += doc/libdkv.3
dist_doc_DATA = doc/example.c
pkgconfigdir = $(libdir)/pkgconfig
pkgconfig_DATA = doc/dkv.pc
noinst_DATA = libdkv.so.0
EXTRA_DIST += src/client/dkv.map
CLEANFILES += libdkv.so.0
libdkv_archives = libclient.a libtopo.a libproto.a libbase.a
libdkv.so.0: $(libdkv_archives) $(srcdir)/src/client/dkv.map
	$(AM_V_CCLD)$(CC) -shared -o $@ $(MODE_CFLAGS) $(CFLAGS) $(LDFLAGS) -Wl,-z,relro,-z,now,-z,nodelete -Wl,-soname,$@ \
	    -Wl,--version-script=$(srcdir)/src/client/dkv.map -Wl,--whole-archive libclient.a -Wl,--no-whole-archive \
	    $(libdkv_archives) -Wl,--as-needed $(UV_LIBS) $(MSGPACK_LIBS) $(XXHASH_LIBS) -lpthread
install-exec-local: libdkv.so.0
	$(MKDIR_P) "$(DESTDIR)$(libdir)"
	$(INSTALL_PROGRAM_ENV) $(INSTALL_PROGRAM) libdkv.so.0 "$(DESTDIR)$(libdir)/libdkv.so.0"
	ln -sf libdkv.so.0 "$(DESTDIR)$(libdir)/libdkv.so"
uninstall-hook:
	rm -f "$(DESTDIR)$(libdir)/libdkv.so" "$(DESTDIR)$(libdir)/libdkv.so.0"
