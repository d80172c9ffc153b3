/* See history.h. */
#include "tools/sim/mutants/history.h"

#include "node/entities/rollback/recorded.h"
#include "node/history/history_impl.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_history_open(enum mutant mutant)
{
    is = mutant;
}

WRAP(int, recorded__restore, (struct recorded * r, struct entities *es, struct entity *e))
{
    const struct collection *log = is == MUTANT_ROLLBACK_KEEPS_RECORD ? history__log(e) : NULL;
    uint8_t key[ENTRY_SEQ_BYTES];
    uint64_t newest = log == NULL ? 0 : log->next - 1;
    const struct entry_change *change =
        log == NULL ? NULL : collection_change(log, entry_seq_key(newest, key));
    struct troupe_bytes record = {0};
    if (change != NULL)
        record = arena_copy(&es->scratch, entry_change_value(change));
    int rc = __real_recorded__restore(r, es, e);
    if (record.len > 0 && history__next_change(e) == newest)
        history__append(es, e, history__options(&es->kinds->all[e->kind]), record);
    return rc;
}

WRAP(bool, dedup_call__answer, (struct troupe_ctx * ctx))
{
    bool is_duplicate = __real_dedup_call__answer(ctx);
    if (is == MUTANT_DUPLICATE_RECORDED && is_duplicate && history__exists(ctx->e)) {
        history__note_change(ctx, troupe_bytes_of("[[\"publish\",null,1]]"));
        history__record(ctx, TROUPE_DIRTY);
    }
    return is_duplicate;
}

WRAP(void, history__note_change, (struct troupe_ctx * ctx, struct troupe_bytes effects))
{
    const struct worker_entity *a = ctx->e->state;
    if (is != MUTANT_UPGRADE_UNRECORDED || (a->todo & 1U << WORKER_UPGRADE) == 0)
        __real_history__note_change(ctx, effects);
}

WRAP(const char *, history_hash, (struct troupe_bytes state, char text[HISTORY_HASH_BYTES]))
{
    return is == MUTANT_UPGRADE_UNRECORDED ? "0" : __real_history_hash(state, text);
}

WRAP(void, redact_put,
     (struct json_text * t, const struct redaction *r, enum redact_place place,
      struct troupe_bytes json))
{
    static const char before[] = "\"before\":";
    bool leaks = is == MUTANT_BEFORE_UNREDACTED && t->len >= strlen(before) &&
                 memcmp(t->data + t->len - strlen(before), before, strlen(before)) == 0;
    __real_redact_put(t, r, leaks ? REDACT_PLAIN : place, json);
}

WRAP(int, snapshot_take,
     (struct entities * es, struct entity *e, enum snapshot_use use, struct arena *arena,
      struct snapshot *s, char *why, size_t why_bytes))
{
    int rc = __real_snapshot_take(es, e, use, arena, s, why, why_bytes);
    if (is == MUTANT_IDLE_UNEXPIRED &&
        s->wake.reminders_n + s->wake.sends_n + s->wake.parked_n == 0)
        s->wake.due_ms = 0;
    return rc;
}
