# Makefile.am - the whole build, not recursive: one fragment per folder says what the folder makes.
#
# A layer is one archive (noinst_LIBRARIES); a program or test names the archives it links, upper layers first.
# Fragments stand in the order of the layers, lowest first.

AM_CPPFLAGS = -I$(top_srcdir)/src -I$(top_srcdir)/include $(HARDEN_CPPFLAGS) $(MODE_CPPFLAGS) \
    -I$(top_srcdir)/test \
    $(UV_CFLAGS) $(URING_CFLAGS) $(RAFT_CFLAGS) $(MSGPACK_CFLAGS) $(XXHASH_CFLAGS) $(LZ4_CFLAGS) $(JANSSON_CFLAGS) $(MICROHTTPD_CFLAGS) $(EDIT_CFLAGS) $(CHECK_CFLAGS)
AM_CFLAGS = -std=gnu11 $(WARN_CFLAGS) $(HARDEN_CFLAGS) $(MODE_CFLAGS) $(LTO_CFLAGS)
AM_LDFLAGS = $(HARDEN_LDFLAGS) $(NO_LTO_LDFLAGS)

# For the archives that are also in libdkv.so: one set of objects serves the programs and the library.
SHARED_CFLAGS = $(AM_CFLAGS) -fPIC -fvisibility=hidden

bin_PROGRAMS =
noinst_PROGRAMS =
noinst_LIBRARIES =
check_PROGRAMS =
check_LIBRARIES =
TESTS =
CLEANFILES =
dist_man_MANS = doc/dkvd.8 doc/dkv.conf.5
EXTRA_DIST = autogen.sh README.md ARCHITECTURE.md PROTOCOL.md CONTRIBUTING.md CHANGELOG.md LICENSE \
    .ci/run .clang-format .clang-tidy .shellcheckrc test/.clang-tidy \
    doc/notes/backpressure.md doc/notes/bench.md doc/notes/faults.md doc/notes/http-library.md doc/notes/raft-library.md \
    doc/notes/platforms.md doc/notes/store.md doc/notes/tuning.md \
    scripts/bench scripts/catch-up scripts/check-all scripts/check-headers scripts/check-layers scripts/count-exactly \
    scripts/expire-many scripts/failover scripts/flood-disk scripts/flood-memory scripts/quickstart \
    scripts/raft-debug scripts/rolling-restart scripts/scan-memory scripts/setup scripts/simulate scripts/slow-follower \
    scripts/soak scripts/test scripts/test-docker scripts/chaos \
    Dockerfile docker-compose.yml .dockerignore doc/containers.md doc/failures.md doc/hostile-input.md doc/limits.md \
    doc/metrics.md

include src/base/local.mk
include src/proto/local.mk
include src/check/local.mk
include src/topo/local.mk
include src/store/local.mk
include src/pages/local.mk
include src/backup/local.mk
include src/net/local.mk
include src/repl/local.mk
include src/wal/local.mk
include src/peer/local.mk
include src/shard/local.mk
include src/front/local.mk
include src/recover/local.mk
include src/client/local.mk
include src/chaos/local.mk
include src/dkvd/local.mk
include src/dkvctl/local.mk

include test/tools/local.mk

if WITH_CHECK
include test/lib/local.mk
include test/fuzz/local.mk
include test/groups/local.mk
include test/sim/local.mk
include test/unit/base/local.mk
include test/unit/proto/local.mk
include test/unit/chaos/local.mk
include test/unit/check/local.mk
include test/unit/topo/local.mk
include test/unit/store/local.mk
include test/unit/pages/local.mk
include test/unit/backup/local.mk
include test/unit/net/local.mk
include test/unit/repl/local.mk
include test/unit/wal/local.mk
include test/unit/peer/local.mk
include test/unit/shard/local.mk
include test/unit/front/local.mk
include test/unit/recover/local.mk
include test/unit/client/local.mk
include test/unit/dkvd/local.mk
include test/unit/dkvctl/local.mk
include test/unit/tools/local.mk
endif

include test/integration/local.mk

# For scripts/test: the unit-test programs by name. For scripts/check-all: what every source file is compiled with,
# quoted for xargs.
.PHONY: list-unit-tests list-flags
list-unit-tests:
	@printf '%s\n' $(filter test_%,$(check_PROGRAMS))
list-flags:
	@printf '%s\n' '$(DEFS) $(AM_CPPFLAGS) $(filter-out $(LTO_CFLAGS),$(AM_CFLAGS))'
