# hammer is made by plain `make`: scripts/rolling-restart needs it beside dkvd and dkvctl.
noinst_PROGRAMS += hammer
hammer_SOURCES = test/tools/hammer.c test/tools/ledger.c test/tools/ledger.h test/tools/tool.c test/tools/tool.h
hammer_LDADD = libclient.a libtopo.a libproto.a libbase.a \
	$(UV_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)

# tally is for scripts/count-exactly and test/integration/count-exactly.sh.
noinst_PROGRAMS += tally
tally_SOURCES = test/tools/tally.c test/tools/tool.c test/tools/tool.h
tally_LDADD = libclient.a libtopo.a libproto.a libbase.a \
	$(UV_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)

# expiry is for scripts/expire-many.
noinst_PROGRAMS += expiry
expiry_SOURCES = test/tools/expiry.c test/tools/tool.c test/tools/tool.h
expiry_LDADD = libclient.a libtopo.a libproto.a libbase.a \
	$(UV_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)

# abuse is for test/integration/hostile-native.sh and its like; plain `make` makes it, too, for memory is measured
# without sanitizers.
noinst_PROGRAMS += abuse
abuse_SOURCES = test/tools/abuse.c
abuse_LDADD = libbase.a

# flips is for test/integration/damaged-journal.sh.
noinst_PROGRAMS += flips
flips_SOURCES = test/tools/flips.c
flips_LDADD = libnet.a libwal.a libbase.a $(UV_LIBS) $(URING_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)

# relay is for scripts/slow-follower and what else needs a bad network between real processes.
noinst_PROGRAMS += relay
relay_SOURCES = test/tools/relay.c
relay_LDADD = libchaos.a libpeer.a libbase.a

# dkvd-broken is for test/integration/chaos-can-fail.sh.
check_PROGRAMS += dkvd-broken
dkvd_broken_SOURCES = $(dkvd_SOURCES) test/tools/broken.c
dkvd_broken_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=replica_wants_round -Wl,--wrap=replica_drain -Wl,--wrap=promise_make \
	-Wl,--wrap=node_disk_admit -Wl,--wrap=fdatasync -Wl,--wrap=fsync -Wl,--wrap=state_next_expiry -Wl,--wrap=watch_route \
	-Wl,--wrap=batch_decode -Wl,--wrap=batch_find -Wl,--wrap=batch_has_body -Wl,--wrap=age_tell \
	-Wl,--wrap=replica_round_begin -Wl,--wrap=direct_write
dkvd_broken_LDADD = $(dkvd_LDADD)

# everycall is compiled by test/integration/libdkv.sh, against the installed library.
EXTRA_DIST += test/tools/everycall.c

# starve is compiled by test/integration/no-memory.sh, which loads it into dkvctl and dkvd.
EXTRA_DIST += test/tools/starve.c
