/* The indexes that each edition of the code declares, in C and in a worker. No row depends on the
 * state's head, so that many saves leave the set unchanged. */
#include "proto/index/declared.h"
#include "tools/sim/combined/indexes/model.h"
#include "tools/sim/workers/releases.h"

struct member_rows editions__rows(enum edition edition, enum member_index index,
                                  const struct member_state *s)
{
    struct member_rows rows = {0};
    if (index == BY_MEMBER) {
        rows.groups =
            1U << s->entries[0] % MEMBERS_PERMANENT | 1U << s->roles.parent % MEMBERS_PERMANENT;
        rows.rank = s->entries[1] % RANKS;
    } else {
        rows.groups = s->entries[2] % 4 != 1;
        rows.rank = (s->entries[0] + edition) % RANKS;
    }
    snprintf(rows.value, sizeof rows.value, "{\"rank\":%u,\"guests\":%u,\"entry\":%u}", rows.rank,
             s->roles.guests, s->entries[1 + index]);
    return rows;
}

const char *editions__group(enum member_index index, uint32_t group)
{
    return index == RANKED ? "" : combined__world()->combined->active[group]->id;
}

/* ---- in C ---- */

static int add_rows(struct troupe_ctx *ctx, const void *state, enum edition edition,
                    enum member_index index)
{
    struct member_rows rows = editions__rows(edition, index, state);
    struct troupe_order order = {.type = TROUPE_ORDER_NUMBER, .number = rows.rank};
    for (uint32_t group = 0; group < MEMBERS_PERMANENT; group++) {
        if ((rows.groups >> group & 1) != 0)
            troupe_index_add(ctx, troupe_bytes_of(editions__group(index, group)), &order, 1,
                             rows.value);
    }
    return 0;
}

static int by_member(struct troupe_ctx *ctx, const void *state)
{
    return add_rows(ctx, state, EDITION_ONE, BY_MEMBER);
}

static int ranked(struct troupe_ctx *ctx, const void *state)
{
    return add_rows(ctx, state, EDITION_BOTH, RANKED);
}

static int ranked_revised(struct troupe_ctx *ctx, const void *state)
{
    return add_rows(ctx, state, EDITION_REVISED, RANKED);
}

#define BY_MEMBER_INDEX                                                                            \
    .name = "by_member", .by = "members", .order = "rank", .rows = by_member,                      \
    .roles = MEMBER_ROLE, .roles_of = "member"

static const struct troupe_index declared[EDITIONS][MEMBER_INDEXES] = {
    [EDITION_ONE] = {{BY_MEMBER_INDEX}},
    [EDITION_BOTH] = {{BY_MEMBER_INDEX}, {.name = "ranked", .order = "rank", .rows = ranked}},
    [EDITION_REVISED] = {{BY_MEMBER_INDEX},
                         {.name = "ranked", .order = "rank", .rows = ranked_revised}},
};

static size_t count_declared(uint32_t edition)
{
    return edition < EDITION_BOTH ? edition : MEMBER_INDEXES;
}

struct troupe_kind editions__kind(enum edition edition)
{
    struct troupe_kind kind = member_kind;
    kind.indexes = edition == EDITION_NONE ? NULL : declared[edition];
    kind.indexes_n = count_declared(edition);
    return kind;
}

const char *editions__index_name(enum member_index index)
{
    return declared[EDITION_BOTH][index].name;
}

uint64_t editions__number(enum member_index index)
{
    return index_number(&member_kind, &declared[EDITION_BOTH][index]);
}

uint32_t combined__code_of(void *world, const struct troupe_kind *def)
{
    const struct troupe_kind *kinds = ((struct world *)world)->combined->indexes->kinds;
    for (uint32_t edition = 0; edition < EDITIONS; edition++) {
        if (def == &kinds[edition])
            return edition;
    }
    return 0;
}

bool editions__is_revised(const struct world *w, enum member_index index, uint32_t revision)
{
    uint32_t versions_n = w->combined->member_version + 1;
    struct troupe_index seen = declared[EDITION_REVISED][index];
    if (!group_is_on(w, GROUP_WORKERS))
        return revision == index_revision(&member_kind, &seen, EDITION_REVISED);
    seen.version = index_worker_version(seen.version, NULL, NULL);
    for (uint32_t i = 0; i < (releases_made_n(w) + 1) * versions_n; i++) {
        char code[48];
        struct troupe_kind kind = {.state_version = i % versions_n};
        snprintf(code, sizeof code, "%u.%u.%u", i / versions_n, EDITION_REVISED,
                 kind.state_version);
        if (revision == index_revision(&kind, &seen, index_worker_code(code, "")))
            return true;
    }
    return false;
}

/* ---- in a worker ---- */

void member_declare_indexes(struct json_text *t, uint32_t edition)
{
    for (size_t i = 0; i < count_declared(edition); i++) {
        const struct troupe_index *index = &declared[edition][i];
        json_text_put_literal(t, arena_printf(t->arena,
                                              "%s{\"name\":\"%s\",\"order\":\"%s\",\"version\":%u",
                                              i == 0 ? ",\"indexes\":[" : ",", index->name,
                                              index->order, index->version));
        if (index->by != NULL)
            json_text_put_literal(
                t, arena_printf(t->arena, ",\"by\":\"%s\",\"roles\":\"%s\",\"roles_of\":\"%s\"",
                                index->by, index->roles, index->roles_of));
        json_text_put_literal(t, i + 1 == count_declared(edition) ? "}]" : "}");
    }
}

void member_put_index_rows(struct json_text *t, uint32_t edition, struct troupe_bytes state)
{
    const struct member_state s = member_unpack(state);
    for (enum member_index i = 0; i < count_declared(edition); i++) {
        struct member_rows rows = editions__rows(edition, i, &s);
        const char *groups = "";
        for (uint32_t group = 0; group < MEMBERS_PERMANENT; group++) {
            if ((rows.groups >> group & 1) != 0)
                groups = arena_printf(t->arena, "%s,\"%s\"", groups, editions__group(i, group));
        }
        json_text_put_literal(t, i == 0 ? ",[" : ",");
        json_text_put_literal(
            t, rows.groups == 0
                   ? "null"
                   : arena_printf(t->arena, "[[%s],[%u],%s]", groups + 1, rows.rank, rows.value));
        json_text_put_literal(t, i + 1 == count_declared(edition) ? "]" : "");
    }
}
