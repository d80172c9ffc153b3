/* What membership promises, in virtual time: deaths are found by all, the living are left alone,
 * and what was torn apart grows together. Time is simulated, so the figures asserted are
 * the same on every machine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/sim/membership/sim.h"
#include "troupe/error.h"

static struct sim sim;

static void start(uint32_t n, uint64_t seed)
{
    struct swim_config config;
    swim_config_default(&config);
    sim_open(&sim, n, seed, &config);
    sim_run_for(&sim, 5 * SIM_SECOND);
    sim_count_anew(&sim);
}

/* How the present run of a node stands with another; 0: that one does not know the run. */
static enum gossip_state state_of(uint32_t node, uint32_t at)
{
    struct swim_info info;
    const struct swim *swim = sim.nodes[at].swim;
    if (!swim_info(swim, sim_find(swim, node), &info) || info.generation != sim.nodes[node].run)
        return 0;
    return info.state;
}

/* All that run have one view, and hold each other for active. */
static bool is_whole(struct sim *s)
{
    if (!sim_agrees(s))
        return false;
    for (uint32_t at = 0; at < s->nodes_n; at++) {
        for (uint32_t i = 0; i < s->nodes_n && s->nodes[at].swim != NULL; i++) {
            if (s->nodes[i].swim != NULL && state_of(i, at) != GOSSIP_ACTIVE)
                return false;
        }
    }
    return true;
}

static void becomes_whole(uint64_t limit_ns)
{
    assert_true(sim_await(&sim, is_whole, 10 * SIM_MS, limit_ns));
}

/* Nobody that ran has been declared dead. */
static void assert_nobody_erred(void)
{
    assert_int_equal(sim.counts.false_healthy, 0);
}

static uint64_t kill_one(uint32_t n, uint64_t seed, bool silent)
{
    start(n, seed);
    if (!silent)
        sim_run_for(&sim, 25 * SIM_SECOND); /* until they have connections to each other */
    uint32_t victim = (uint32_t)dice_below(&sim.dice, n);
    sim_watch(&sim, victim, false);
    sim_crash(&sim, victim, !silent);
    assert_true(sim_await(&sim, sim_watch_done, 10 * SIM_MS, 60 * SIM_SECOND));
    uint64_t took_ns = sim.watch.all_ns - sim.watch.since_ns;
    sim_run_for(&sim, 30 * SIM_SECOND);
    assert_true(is_whole(&sim));
    assert_nobody_erred();
    sim_close(&sim);
    return took_ns;
}

static int by_value(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static void a_crash_is_known_to_all(void **state)
{
    (void)state;
    static const struct {
        uint32_t n;
        bool silent;
        unsigned p50_ms, p95_ms;
    } cases[] = {{3, false, 2500, 4000},
                 {8, false, 2500, 4000},
                 {8, true, 4000, 9000},
                 {32, true, 4000, 9000},
                 {128, true, 5000, 9000}};
    for (size_t c = 0; c < sizeof cases / sizeof cases[0]; c++) {
        uint64_t took[20];
        for (uint64_t seed = 0; seed < 20; seed++)
            took[seed] = kill_one(cases[c].n, seed + 1, cases[c].silent);
        qsort(took, 20, sizeof took[0], by_value);
        print_message("%u nodes, %s: p50 %u ms, p95 %u ms\n", cases[c].n,
                      cases[c].silent ? "silent" : "reset", (unsigned)(took[10] / SIM_MS),
                      (unsigned)(took[18] / SIM_MS));
        assert_in_range(took[10], 0, cases[c].p50_ms * SIM_MS);
        assert_in_range(took[18], 0, cases[c].p95_ms * SIM_MS);
    }
}

static void the_living_are_left_alone(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        start(32, seed);
        sim.network.loss_per_mille = 10;
        sim_run_for(&sim, 300 * SIM_SECOND);
        assert_nobody_erred();
        becomes_whole(10 * SIM_SECOND);
        sim_close(&sim);
    }
}

/* SIGSTOP for less than a suspicion lasts, again and again: neither the stopped nor the others. */
static void a_short_stop_is_no_death(void **state)
{
    (void)state;
    for (enum sim_stall how = SIM_PAUSED; how <= SIM_IO_STALLED; how++) {
        start(32, 10 + how);
        for (int round = 0; round < 60; round++) {
            for (int i = 0; i < 4; i++) {
                uint32_t node = (uint32_t)dice_below(&sim.dice, 32);
                if (sim.nodes[node].stall == SIM_RUNS)
                    sim_stall(&sim, node, how, 2 * SIM_SECOND);
            }
            sim_run_for(&sim, 3 * SIM_SECOND);
        }
        assert_nobody_erred();
        sim_close(&sim);
    }
}

static void a_partition_heals_by_itself(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        start(16, seed);
        for (uint32_t i = 0; i < 8; i++)
            sim.nodes[i].group = 1;
        sim_network_part(&sim.network, 0, 1, true);
        sim_run_for(&sim, 60 * SIM_SECOND);
        assert_int_equal(swim_live(sim.nodes[0].swim), 8);
        assert_int_equal(swim_live(sim.nodes[15].swim), 8);
        sim_network_part(&sim.network, 0, 1, false);
        uint64_t healed_ns = sim.now_ns;
        becomes_whole(15 * SIM_SECOND);
        print_message("healed in %u ms\n", (unsigned)((sim.now_ns - healed_ns) / SIM_MS));
        sim_close(&sim);
    }
}

/* What it sends is lost, what is sent to it arrives: it goes once, and does not come and go. */
static void one_way_loss_removes_once(void **state)
{
    (void)state;
    uint32_t changes = 0;
    start(32, 5);
    sim.nodes[3].group = 1;
    sim.network.cut[1][0] = true;
    enum gossip_state last = GOSSIP_ACTIVE;
    for (int s = 0; s < 300; s++) {
        sim_run_for(&sim, SIM_SECOND);
        enum gossip_state now = state_of(3, 0);
        changes += now != last;
        last = now;
    }
    assert_int_equal(last, GOSSIP_DEAD);
    assert_int_equal(changes, 1);
    sim.network.cut[1][0] = false;
    becomes_whole(15 * SIM_SECOND);
    sim_close(&sim);
}

static void restart(uint32_t node)
{
    sim_crash(&sim, node, false);
    sim_restart(&sim, node);
}

static void a_restart_is_known_in_two_seconds(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        start(32, seed);
        for (uint32_t i = 0; i < 8; i++) {
            restart(i);
            becomes_whole(2 * SIM_SECOND);
        }
        assert_nobody_erred();
        sim_close(&sim);
    }
}

/* All of them within 5 s, each with an empty table: nobody's old run may come back. */
static void nobody_is_resurrected(void **state)
{
    (void)state;
    start(32, 9);
    for (uint32_t i = 0; i < 32; i++) {
        restart(i);
        sim_run_for(&sim, 5 * SIM_SECOND / 32);
    }
    becomes_whole(15 * SIM_SECOND);
    for (int s = 0; s < 60; s++) {
        sim_run_for(&sim, SIM_SECOND);
        assert_true(is_whole(&sim));
    }
    assert_int_equal(sim.counts.resurrected, 0);
    sim_close(&sim);
}

static void who_leaves_is_not_suspected(void **state)
{
    (void)state;
    start(32, 13);
    sim_leave(&sim, 4);
    sim_run_for(&sim, SIM_SECOND);
    assert_null(sim.nodes[4].swim); /* it has told everything, and ended */
    for (uint32_t at = 0; at < 32; at++)
        assert_true(at == 4 || state_of(4, at) == GOSSIP_LEFT);
    sim_run_for(&sim, 30 * SIM_SECOND);
    assert_int_equal(state_of(4, 0), GOSSIP_LEFT);
    assert_true(is_whole(&sim));
    sim_close(&sim);
}

/* A lying peer takes our incarnation to the highest there is: nothing breaks, and we still leave.
 */
static void the_highest_incarnation_is_no_end(void **state)
{
    (void)state;
    start(4, 17);
    struct swim_info before, after;
    uint8_t meta[SIM_META_BYTES];
    struct swim *swim = sim.nodes[1].swim;
    assert_true(swim_info(swim, swim_self(swim), &before));
    memcpy(meta, before.meta.data, sizeof meta);
    struct gossip_record lie = {.name = before.name,
                                .generation = before.generation,
                                .incarnation = UINT64_MAX - 1,
                                .state = GOSSIP_SUSPECT};
    swim_learn(swim, sim.now_ns, &lie);
    assert_true(swim_info(swim, swim_self(swim), &after));
    assert_true(after.incarnation == UINT64_MAX);
    lie.incarnation = UINT64_MAX;
    swim_learn(swim, sim.now_ns, &lie);
    assert_int_equal(swim_set_meta(swim, sim.now_ns, troupe_bytes(meta, sizeof meta)), 0);
    sim_leave(&sim, 1);
    sim_run_for(&sim, 2 * SIM_SECOND);
    assert_int_equal(state_of(1, 0), GOSSIP_LEFT);
    sim_close(&sim);
}

/* What would not fit is refused at the beginning. */
static void limits_of_the_configuration_are_checked(void **state)
{
    (void)state;
    struct swim *swim;
    struct swim_config good;
    swim_config_default(&good);
    good.name = good.meta = troupe_bytes_of("a");
    good.members_max = 16;
    struct swim_config bad = good;
    bad.gossip_nodes = SWIM_PICKED_MAX + 1;
    assert_int_equal(swim_open(&swim, &bad, NULL, NULL, 0), TROUPE_EINVAL);
    bad = good;
    bad.suspicions_max = 17;
    assert_int_equal(swim_open(&swim, &bad, NULL, NULL, 0), TROUPE_EINVAL);
    assert_int_equal(swim_open(&swim, &good, NULL, NULL, 0), 0);
    swim_close(swim);
}

static void one_seed_is_one_scenario(void **state)
{
    (void)state;
    uint64_t trace[2];
    for (int i = 0; i < 2; i++) {
        start(16, 21);
        sim.network.loss_per_mille = 100;
        sim_stall(&sim, 2, SIM_PAUSED, 4 * SIM_SECOND);
        sim_run_for(&sim, 30 * SIM_SECOND);
        trace[i] = sim.trace;
        sim_close(&sim);
    }
    assert_true(trace[0] == trace[1] && trace[0] != 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_is_known_to_all),
        cmocka_unit_test(the_living_are_left_alone),
        cmocka_unit_test(a_short_stop_is_no_death),
        cmocka_unit_test(a_partition_heals_by_itself),
        cmocka_unit_test(one_way_loss_removes_once),
        cmocka_unit_test(a_restart_is_known_in_two_seconds),
        cmocka_unit_test(nobody_is_resurrected),
        cmocka_unit_test(who_leaves_is_not_suspected),
        cmocka_unit_test(the_highest_incarnation_is_no_end),
        cmocka_unit_test(limits_of_the_configuration_are_checked),
        cmocka_unit_test(one_seed_is_one_scenario),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
