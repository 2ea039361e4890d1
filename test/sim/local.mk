# The whole-cluster simulator: links everything but the loop and the programs.
check_PROGRAMS += dkv-sim

# Whole nodes, their disks and their network in one process; for test_front, too.
simulated_nodes = \
	test/sim/frames.c \
	test/sim/frames.h \
	test/sim/wire.c \
	test/sim/wire.h \
	test/sim/world.c \
	test/sim/world.h \
	test/sim/world_look.c \
	test/sim/world_map.c

dkv_sim_SOURCES = \
	test/sim/caller.c \
	test/sim/caller.h \
	test/sim/crowd.c \
	test/sim/crowd.h \
	test/sim/crowd_check.c \
	test/sim/crowd_internal.h \
	test/sim/crowd_promise.c \
	test/sim/faults.c \
	test/sim/faults.h \
	test/sim/faults_internal.h \
	test/sim/faults_lasting.c \
	test/sim/faults_loss.c \
	test/sim/flip.c \
	test/sim/flip.h \
	test/sim/forgetful.c \
	test/sim/forgetful.h \
	test/sim/judge.c \
	test/sim/judge.h \
	test/sim/loaders.c \
	test/sim/loaders.h \
	test/sim/main.c \
	test/sim/oracle.c \
	test/sim/oracle.h \
	test/sim/oracle_internal.h \
	test/sim/oracle_rules.c \
	test/sim/oracle_twin.c \
	test/sim/pipelines.c \
	test/sim/pipelines.h \
	test/sim/probes.c \
	test/sim/probes.h \
	test/sim/run.c \
	test/sim/scenario.c \
	test/sim/scenario.h \
	test/sim/scenario_act.c \
	test/sim/scenario_show.c \
	test/sim/sim.h \
	test/sim/tracers.c \
	test/sim/tracers.h \
	$(simulated_nodes)
dkv_sim_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=answers_look -Wl,--wrap=answers_keep -Wl,--wrap=state_load \
	-Wl,--wrap=token_find -Wl,--wrap=depends_merge -Wl,--wrap=replica_bound -Wl,--wrap=state_scan \
	-Wl,--wrap=events_add -Wl,--wrap=apply_holds -Wl,--wrap=locks_holds -Wl,--wrap=apply_expires \
	-Wl,--wrap=apply_put -Wl,--wrap=detour_way -Wl,--wrap=order_begin -Wl,--wrap=resp_put_refusal \
	-Wl,--wrap=router_submit -Wl,--wrap=reply_is_settled
dkv_sim_LDADD = libtest.a libchaos.a libclient.a libfront.a libpages.a libshard.a librepl.a libwal.a libpeer.a libstore.a \
	libhistory.a \
	libtopo.a libproto.a libbase.a $(RAFT_LIBS) $(MSGPACK_LIBS) $(JANSSON_LIBS) $(XXHASH_LIBS) $(LZ4_LIBS)

# For test/integration/instructions.sh: the same cluster without faults, to have its instructions counted.
check_PROGRAMS += bench_count
bench_count_SOURCES = \
	test/bench/count.c \
	test/sim/caller.c \
	test/sim/caller.h \
	$(simulated_nodes)
bench_count_LDADD = $(dkv_sim_LDADD)
EXTRA_DIST += test/data/scenarios test/data/instructions.txt
