dnl configure.ac - finds the compiler, the libraries and the flags. The version of dkv is here and nowhere else.
AC_PREREQ([2.71])
AC_INIT([dkv], [0.1.0])
AC_CONFIG_SRCDIR([src/base/err.h])
AC_CONFIG_AUX_DIR([build-aux])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects no-dist-gzip dist-xz -Wall -Wno-portability])
AM_SILENT_RULES([yes])
AC_PROG_CC
AC_USE_SYSTEM_EXTENSIONS
AM_PROG_AR
AC_PROG_RANLIB
dnl Automake's default, cru, makes today's ar complain about the u.
AC_SUBST([ARFLAGS], [cr])
PKG_PROG_PKG_CONFIG

AC_DEFINE([DKV_VERSION], ["AC_PACKAGE_VERSION"], [The version of dkv])

dnl Numbers of 64 bits are kept in size_t, and the limit of memory knows no address space.
AC_COMPILE_IFELSE([AC_LANG_PROGRAM([[char has_64_bits[sizeof(void *) >= 8 ? 1 : -1];]])], [],
  [AC_MSG_ERROR([dkv needs a 64-bit platform, and $CC does not compile for one])])

dnl --- options -------------------------------------------------------------------------------------------
AC_ARG_ENABLE([sanitize],
  [AS_HELP_STRING([--enable-sanitize@<:@=thread@:>@],
    [build with AddressSanitizer and UndefinedBehaviorSanitizer, or with ThreadSanitizer])],
  [], [enable_sanitize=no])
AC_ARG_ENABLE([debug],
  [AS_HELP_STRING([--enable-debug], [build with DKV_DEBUG: checks that cost more than O(1)])],
  [], [enable_debug=no])
AC_ARG_ENABLE([werror],
  [AS_HELP_STRING([--enable-werror], [turn warnings into errors])],
  [], [enable_werror=no])
AC_ARG_ENABLE([lto],
  [AS_HELP_STRING([--disable-lto], [optimize each source file of dkvd and dkvctl alone: builds faster, runs slower])],
  [], [enable_lto=yes])

dnl --- libraries -----------------------------------------------------------------------------------------
dnl DKV_REQUIRE(VARIABLE, MODULE, DEBIAN-PACKAGE): a library, or a refusal that names the package.
AC_DEFUN([DKV_REQUIRE],
  [PKG_CHECK_MODULES([$1], [$2], [], [AC_MSG_ERROR([$2 is missing: install the Debian package $3])])])

DKV_REQUIRE([UV], [libuv >= 1.42], [libuv1-dev])
DKV_REQUIRE([URING], [liburing >= 2.1], [liburing-dev])
DKV_REQUIRE([RAFT], [raft >= 0.22.1],
  [libraft-dev 0.22.1 from bookworm-backports (older versions lose acknowledged writes)])
dnl msgpack-c calls itself "msgpack" up to 4.x and "msgpack-c" later.
PKG_CHECK_MODULES([MSGPACK], [msgpack-c >= 4.0], [],
  [DKV_REQUIRE([MSGPACK], [msgpack >= 4.0], [libmsgpack-dev])])
DKV_REQUIRE([XXHASH], [libxxhash >= 0.8.1], [libxxhash-dev])
DKV_REQUIRE([JANSSON], [jansson >= 2.14], [libjansson-dev])
DKV_REQUIRE([MICROHTTPD], [libmicrohttpd >= 0.9.75], [libmicrohttpd-dev])
DKV_REQUIRE([LZ4], [liblz4 >= 1.9.3], [liblz4-dev])
DKV_REQUIRE([EDIT], [libedit >= 3.1], [libedit-dev])
dnl The tests alone need Check; --without-check builds and installs without it.
AC_ARG_WITH([check], [AS_HELP_STRING([--without-check], [do without the unit tests])], [], [with_check=yes])
AS_IF([test "x$with_check" != xno], [DKV_REQUIRE([CHECK], [check >= 0.15], [check])])
AM_CONDITIONAL([WITH_CHECK], [test "x$with_check" != xno])

dnl --- pages ---------------------------------------------------------------------------------------------
dnl scripts/pages fetches Swagger UI and ReDoc. When it does so later, make comes back here by itself.
AC_ARG_WITH([docs-pages],
  [AS_HELP_STRING([--without-docs-pages], [do without Swagger UI and ReDoc at /docs and /redoc])],
  [], [with_docs_pages=maybe])
pages=$srcdir/src/pages
AS_IF([test "x$with_docs_pages" = xno], [DOCS_PAGES=no],
  [cmp -s "$pages/packages.txt" "$pages/bundle/packages.txt"], [DOCS_PAGES=yes],
  [test "x$with_docs_pages" = xyes], [AC_MSG_ERROR([Swagger UI and ReDoc are missing: run scripts/pages, which needs npm])],
  [DOCS_PAGES=no
   AC_MSG_WARN([dkvd will have no Swagger UI and ReDoc at /docs and /redoc: for them run scripts/pages, which needs npm])])
AC_SUBST([DOCS_PAGES])
AC_SUBST([CONFIG_STATUS_DEPENDENCIES],
  ['$(top_srcdir)/src/pages/packages.txt $(wildcard $(top_srcdir)/src/pages/bundle/packages.txt)'])

dnl --- flags ---------------------------------------------------------------------------------------------
dnl DKV_CFLAGS(VARIABLE, FLAGS): append those flags that the compiler and linker take.
AC_DEFUN([DKV_CFLAGS],
  [for flag in m4_normalize([$2]); do
     AC_MSG_CHECKING([whether $CC takes $flag])
     saved_cflags=$CFLAGS
     CFLAGS="$CFLAGS -Werror $flag"
     AC_LINK_IFELSE([AC_LANG_PROGRAM()],
       [AC_MSG_RESULT([yes]); $1="$$1 $flag"],
       [AC_MSG_RESULT([no])])
     CFLAGS=$saved_cflags
   done])

DKV_CFLAGS([WARN_CFLAGS], [-Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion -Wstrict-prototypes
  -Wmissing-prototypes -Wpointer-arith -Wvla -Wformat=2 -Wswitch-enum -Wcast-qual -Wundef])
AS_IF([test "x$enable_werror" = xyes], [WARN_CFLAGS="$WARN_CFLAGS -Werror"])

DKV_CFLAGS([HARDEN_CFLAGS], [-fPIE -fstack-protector-strong -fstack-clash-protection -fcf-protection])
DKV_CFLAGS([HARDEN_LDFLAGS], [-pie -Wl,-z,relro -Wl,-z,now])
dnl _FORTIFY_SOURCE hides errors from the sanitizers and does nothing without optimization.
AS_CASE([$enable_sanitize],
  [yes], [MODE_CFLAGS="-fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer"],
  [thread], [MODE_CFLAGS="-fsanitize=thread -fno-omit-frame-pointer"],
  [no], [AS_CASE([$CFLAGS], [*-O0*], [], [*-O*], [HARDEN_CPPFLAGS="-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"])],
  [AC_MSG_ERROR([--enable-sanitize takes no value or "thread", not "$enable_sanitize"])])
AS_IF([test "x$enable_debug" = xyes], [MODE_CPPFLAGS="-DDKV_DEBUG"])

dnl Objects that are good for both kinds of linking, so that only what users run is optimized as a whole. The two flags
dnl are tried as one: clang takes the first even where the linker has no plugin for the second.
AS_IF([test "x$enable_lto$enable_sanitize" = xyesno], [DKV_CFLAGS([LTO_CFLAGS], ['-ffat-lto-objects -flto=auto'])])
AS_IF([test -n "$LTO_CFLAGS"], [NO_LTO_LDFLAGS=-fno-lto])

AC_SUBST([WARN_CFLAGS])
AC_SUBST([HARDEN_CPPFLAGS])
AC_SUBST([HARDEN_CFLAGS])
AC_SUBST([HARDEN_LDFLAGS])
AC_SUBST([MODE_CPPFLAGS])
AC_SUBST([MODE_CFLAGS])
AC_SUBST([LTO_CFLAGS])
AC_SUBST([NO_LTO_LDFLAGS])

AC_CONFIG_FILES([Makefile doc/dkv.pc])
AC_OUTPUT

AC_MSG_NOTICE([dkv $PACKAGE_VERSION: sanitizers $enable_sanitize, debug checks $enable_debug, werror $enable_werror])
