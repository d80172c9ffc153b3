/* The contract: how runs have died, and what is held against entities. It is written with what
 * frees the dead run's partitions, counted once, and loaded with the entity. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/storage/contract/parts.h"

static const char id_42[] = "4\0002"; /* any UTF-8 */

static struct store_death death_of(uint64_t generation, const char *version)
{
    return (struct store_death){
        .generation = generation,
        .why = "segmentation fault in the method book",
        .blamed = {.partition_id = 5, .kind = troupe_bytes_of("k"), .id = troupe_bytes(id_42, 3)},
        .version = version,
    };
}

/* Takes the name over from the run before, as its guardian does, with the word how that ended. */
static int register_after(struct contract_store *s, const char *name, uint64_t incarnation,
                          const struct store_death *former, bool supersede)
{
    struct contract_request q;
    struct store_node row = {0};
    contract_find_node(s, name, &row);
    contract_init(&q, STORE_REGISTER);
    q.r.u.reg = (struct store_register){.name = name,
                                        .incarnation = incarnation,
                                        .ttl_ms = CONTRACT_TTL_MS,
                                        .supersede = supersede,
                                        .former_gone = supersede,
                                        .supersede_generation = row.generation,
                                        .supersede_renew_seq = row.renew_seq,
                                        .former = former};
    int rc = contract_do(s, &q);
    contract_free(&q);
    return rc;
}

static int bury(struct contract_store *s, const char *name, uint64_t generation,
                const struct store_death *death)
{
    struct contract_request q;
    contract_init(&q, STORE_LEAVE);
    q.r.u.leave =
        (struct store_leave){.name = name, .generation = generation, .dead = true, .death = death};
    int rc = contract_do(s, &q);
    contract_free(&q);
    return rc;
}

/* Of three keys, of which the second one may be blamed. */
static uint32_t strikes(struct contract_store *s, struct contract_request *q)
{
    struct store_key keys[3] = {
        {.partition_id = 5, .kind = troupe_bytes_of("k"), .id = troupe_bytes(id_42, 1)},
        {.partition_id = 5, .kind = troupe_bytes_of("k"), .id = troupe_bytes(id_42, 3)},
        {.partition_id = 6, .kind = troupe_bytes_of("k"), .id = troupe_bytes(id_42, 3)},
    };
    assert_int_equal(contract_load(s, q, keys, 3), 0);
    const struct store_blame **blames = q->r.u.load.blames;
    if (blames == NULL)
        return 0;
    assert_null(blames[0]);
    assert_non_null(blames[1]);
    assert_null(blames[2]);
    return blames[1]->strikes;
}

static void assert_strikes(struct contract_store *s, uint32_t wanted)
{
    struct contract_request q;
    assert_int_equal(strikes(s, &q), wanted);
    contract_free(&q);
}

static void a_blame_is_loaded_with_the_entity(void **state)
{
    struct contract_store s;
    struct contract_request q;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    uint64_t epoch = contract_must_claim(&s, "a", 1, 5);
    assert_strikes(&s, 0);
    struct store_death death = death_of(1, "v1");
    assert_int_equal(register_after(&s, "a", 8, &death, false), TROUPE_EBUSY);
    assert_strikes(&s, 0); /* refused, and nothing written */
    assert_int_equal(register_after(&s, "a", 8, &death, true), 0);
    assert_int_equal(strikes(&s, &q), 1);
    const struct store_blame *b = q.r.u.load.blames[1];
    assert_string_equal(b->why, death.why);
    assert_string_equal(b->version, "v1");
    assert_true(b->age_ms < CONTRACT_DEADLINE_MS);
    assert_false(q.r.u.load.found[1]); /* it need not have a row … */
    contract_free(&q);

    epoch = contract_must_claim(&s, "a", 2, 5);
    struct store_row row = contract_row(5, "x", epoch, 3, "state");
    row.key.id = troupe_bytes(id_42, 3);
    assert_int_equal(contract_must_save(&s, "a", 2, row), 1);
    assert_int_equal(strikes(&s, &q), 1);
    assert_true(q.r.u.load.found[1]); /* … but may */
    assert_int_equal(q.r.u.load.rows[1].version, 3);
    assert_int_equal(q.r.u.load.rows[1].state.len, 5);
    contract_free(&q);
    contract_close(&s);
}

static void each_death_counts_once(void **state)
{
    struct contract_store s;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    contract_must_register(&s, "b", 7);
    struct store_death death = death_of(1, "v1");
    assert_int_equal(bury(&s, "a", 1, &death), 0);
    assert_int_equal(bury(&s, "a", 1, &death), 0);
    assert_int_equal(register_after(&s, "a", 8, &death, false), 0);
    assert_int_equal(register_after(&s, "a", 8, &death, false), 0); /* its answer was lost */
    assert_strikes(&s, 1);
    assert_int_equal(bury(&s, "b", 1, &death), 0); /* the same generation of another name */
    assert_strikes(&s, 2);
    death = death_of(2, "v1");
    assert_int_equal(bury(&s, "a", 2, &death), 0);
    assert_strikes(&s, 3);
    death = death_of(2, "v2"); /* another program: the count starts anew */
    assert_int_equal(bury(&s, "b", 2, &death), 0);
    assert_strikes(&s, 1);
    contract_close(&s);
}

static void a_blame_is_released(void **state)
{
    struct contract_store s, t;
    struct contract_request q;
    bed_open(&s, *state);
    bed_open(&t, *state);
    contract_must_register(&s, "a", 7);
    struct store_death death = death_of(1, "v1");
    assert_int_equal(bury(&s, "a", 1, &death), 0);
    for (int i = 0; i < 2; i++) {
        contract_init(&q, STORE_RELEASE);
        q.r.u.release.key = death.blamed;
        assert_int_equal(contract_do(&t, &q), 0);
        assert_int_equal(q.r.u.release.released, i == 0);
        contract_free(&q);
        assert_strikes(&s, 0);
    }
    death = death_of(2, "v1");
    assert_int_equal(register_after(&s, "a", 8, NULL, false), 0);
    assert_int_equal(bury(&s, "a", 2, &death), 0);
    assert_strikes(&s, 1); /* nothing is left of what was before */
    contract_close(&s);
    contract_close(&t);
}

static void all_blames_are_listed(void **state)
{
    struct contract_store s;
    struct contract_request q;
    char id[8];
    bed_open(&s, *state);
    contract_init(&q, STORE_BLAMES);
    assert_int_equal(contract_do(&s, &q), 0); /* of a cluster that does not exist yet */
    assert_int_equal(q.r.u.blames.blames_n, 0);
    contract_free(&q);
    contract_must_register(&s, "a", 7);
    for (uint64_t generation = 1; generation <= 12; generation++) {
        struct store_death death = death_of(generation, "v1");
        snprintf(id, sizeof id, "%llu", (unsigned long long)generation);
        death.blamed.id = troupe_bytes_of(id);
        assert_int_equal(register_after(&s, "a", 8 + generation, &death, true), 0);
    }
    contract_init(&q, STORE_BLAMES);
    assert_int_equal(contract_do(&s, &q), 0);
    const struct store_blames *list = &q.r.u.blames;
    assert_int_equal(list->blames_n, 12);
    unsigned seen = 0;
    for (size_t i = 0; i < list->blames_n; i++) {
        const struct store_blame *b = &list->blames[i];
        snprintf(id, sizeof id, "%.*s", (int)b->key.id.len, (const char *)b->key.id.data);
        seen |= 1u << strtoul(id, NULL, 10);
        assert_int_equal(b->key.partition_id, 5);
        assert_true(troupe_bytes_equal(b->key.kind, troupe_bytes_of("k")));
        assert_int_equal(b->strikes, 1);
        assert_string_equal(b->version, "v1");
        assert_true(i == 0 || b->age_ms >= list->blames[i - 1].age_ms);
    }
    assert_int_equal(seen, 0x1FFE);
    contract_free(&q);
    contract_close(&s);
}

static const char *last_death(struct contract_store *s, struct contract_request *q,
                              const char *name)
{
    assert_int_equal(contract_owners(s, q), 0);
    for (size_t i = 0; i < q->r.u.owners.nodes_n; i++) {
        const struct store_node *n = &q->r.u.owners.nodes[i];
        assert_true(n->death_age_ms < CONTRACT_DEADLINE_MS);
        if (strcmp(n->name, name) == 0)
            return n->death;
    }
    fail_msg("there is no node %s", name);
    return NULL;
}

static void the_last_death_stays_visible(void **state)
{
    struct contract_store s;
    struct contract_request q;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    contract_must_register(&s, "b", 7);
    struct store_death first = {.generation = 1, .why = "out of memory", .version = ""};
    struct store_death second = {.generation = 2, .why = "killed", .version = ""};
    assert_string_equal(last_death(&s, &q, "a"), "");
    contract_free(&q);
    assert_int_equal(register_after(&s, "a", 8, &first, true), 0);
    assert_string_equal(last_death(&s, &q, "a"), "out of memory"); /* though it lives */
    contract_free(&q);
    assert_int_equal(bury(&s, "a", 2, &second), 0);
    assert_int_equal(bury(&s, "a", 1, &first), 0); /* late */
    assert_string_equal(last_death(&s, &q, "a"), "killed");
    contract_free(&q);
    assert_string_equal(last_death(&s, &q, "b"), "");
    contract_free(&q);
    assert_strikes(&s, 0); /* nobody's callback */
    contract_close(&s);
}

static void nonsense_is_refused(void **state)
{
    static char text[STORE_WHY_BYTES_MAX + 2];
    struct contract_store s;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    memset(text, 'x', sizeof text - 1);
    struct store_death death = death_of(2, "v1");
    assert_int_equal(bury(&s, "a", 1, &death), TROUPE_EINVAL); /* another run's */
    death = death_of(1, "v1");
    death.why = text;
    assert_int_equal(bury(&s, "a", 1, &death), TROUPE_EINVAL);
    text[STORE_WHY_BYTES_MAX] = '\0';
    death.blamed.id = troupe_bytes("\xFF", 1);
    assert_int_equal(bury(&s, "a", 1, &death), TROUPE_EINVAL);
    death = death_of(1, text);
    death.why = text;
    assert_int_equal(bury(&s, "a", 1, &death), 0);
    assert_strikes(&s, 1);
    contract_close(&s);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_blame_is_loaded_with_the_entity),
    cmocka_unit_test(each_death_counts_once),
    cmocka_unit_test(a_blame_is_released),
    cmocka_unit_test(all_blames_are_listed),
    cmocka_unit_test(the_last_death_stays_visible),
    cmocka_unit_test(nonsense_is_refused),
};

CONTRACT_PART(blames, tests);
