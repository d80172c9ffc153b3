/* See import_send.h. */
#include "tools/cli/data/import_send.h"

#include "inventory.pb-c.h"
#include "proto/pack.h"

enum { PART_ENTRIES = 5000, PART_BYTES = 1 << 20 };

/* One pass over a record's entries. */
struct pass {
    struct import_sender *sender;
    const struct import_record *record;
    struct csv at;
    uint64_t left; /* entries */
    bool dry_run, has_upload;
    Troupe__Rpc__ImportUpload upload;
    Troupe__Rpc__Import__Outcome outcome;
};

static struct pass begin_pass(struct import_sender *s, const struct import_record *r, bool dry_run)
{
    return (struct pass){.sender = s,
                         .record = r,
                         .at = r->start,
                         .left = r->entries_n,
                         .dry_run = dry_run,
                         .upload = TROUPE__RPC__IMPORT_UPLOAD__INIT};
}

/* ---- requests ---- */

static bool list_collections(const struct pass *p, Troupe__Rpc__ImportEntries *part)
{
    struct arena *arena = &p->sender->arena;
    size_t n = p->record->collections_n, room = p->left < PART_ENTRIES ? p->left : PART_ENTRIES;
    Troupe__Rpc__ImportCollection *all = arena_calloc(arena, n + 1, sizeof *all);
    part->collections = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__ImportCollection *));
    if (all == NULL || part->collections == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        const struct import_collection *c = &p->record->collections[i];
        troupe__rpc__import_collection__init(&all[i]);
        all[i].name = pack_text((const char *)c->name.data);
        all[i].first = c->first;
        all[i].next = c->next;
        all[i].may_be_undeclared = c->is_listed;
        all[i].entries = arena_calloc(arena, room + 1, sizeof(Troupe__Rpc__ImportEntry *));
        if (all[i].entries == NULL)
            return false;
        part->collections[part->n_collections++] = &all[i];
    }
    return true;
}

static bool add_entry(const struct pass *p, const struct import_state *line,
                      Troupe__Rpc__ImportEntries *part)
{
    struct arena *arena = &p->sender->arena;
    uint8_t seq[ENTRY_SEQ_BYTES];
    size_t i = import_record_find(p->record, line->entry.collection);
    Troupe__Rpc__ImportEntry *entry = arena_alloc(arena, sizeof *entry);
    struct troupe_bytes key = arena_copy(arena, import_line_key(line, seq));
    if (entry == NULL || key.data == NULL || i >= part->n_collections)
        return false;
    troupe__rpc__import_entry__init(entry);
    entry->key = pack_binary(key);
    entry->is_saved = line->json == NULL;
    entry->value = pack_binary(entry->is_saved ? line->saved : troupe_bytes_of(line->json));
    entry->version_1 = line->version_1;
    part->collections[i]->entries[part->collections[i]->n_entries++] = entry;
    return true;
}

static bool read_part(struct pass *p, Troupe__Rpc__ImportEntries *part)
{
    char why[CSV_WHY_BYTES];
    struct import_state line;
    struct troupe_bytes text;
    uint64_t number;
    if (!list_collections(p, part))
        return false;
    for (size_t n = 0, bytes = 0; p->left > 0 && n < PART_ENTRIES && bytes < PART_BYTES; n++) {
        if (!import_line_next(&p->at, &text, &number) ||
            !import_line_parse(text, p->sender->kind, &p->sender->arena, &line, why) ||
            (line.is_entry && !add_entry(p, &line, part)))
            return false;
        p->left -= line.is_entry;
        bytes += text.len;
    }
    part->more = p->left > 0;
    return true;
}

/* Returns the next request. NULL data: out of memory, or the file has changed. */
static struct troupe_bytes next_request(struct pass *p, bool cancels)
{
    const struct import_state *state = &p->record->state;
    Troupe__Rpc__ImportRequest request = TROUPE__RPC__IMPORT_REQUEST__INIT;
    Troupe__Rpc__ImportEntries part = TROUPE__RPC__IMPORT_ENTRIES__INIT;
    arena_rewind(&p->sender->arena);
    request.state_version_1 = part.state_version_1 = state->version_1;
    request.replace = p->sender->replace;
    request.drop_entries = p->sender->drop_entries;
    request.refuse_children = p->sender->refuse_children;
    request.count_dropped = true;
    request.dry_run = p->dry_run;
    request.reserve = state->is_reserved;
    if (p->record->has_collections) {
        request.entries = &part;
        part.upload = p->has_upload ? &p->upload : NULL;
        part.more = cancels;
        if (!cancels && !read_part(p, &part))
            return troupe_bytes(NULL, 0);
    }
    if (!cancels) { /* a worker checks the entries of each part together with the state */
        request.state_json = pack_text(state->json != NULL ? state->json : "");
        request.saved = pack_binary(state->saved);
    }
    return pack_message(&p->sender->arena, &request.base);
}

/* ---- uploads ---- */

#define UNREADABLE "out of memory, or the file has changed"

static struct troupe_call_result failure(enum troupe_status status, const char *why)
{
    return (struct troupe_call_result){
        .status = status, .answered = true, .message = troupe_bytes_of(why)};
}

/* Returns the result, which is valid until the batch is used again. */
static struct troupe_call_result send_part(struct pass *p, struct troupe_batch *batch, bool cancels)
{
    struct troupe_bytes request = next_request(p, cancels);
    if (request.data == NULL || batch == NULL)
        return failure(TROUPE_INTERNAL, UNREADABLE);
    troupe_batch_reset(batch);
    int rc = troupe_batch_add(batch, p->record->state.kind, p->record->state.id,
                              troupe_bytes_of("$import"), request, TROUPE_ACK_DURABLE, 0);
    if (rc == 0)
        rc = troupe_batch_send_wait(batch, p->sender->run->common.timeout_ms);
    return rc == 0 ? *troupe_batch_result(batch, 0)
                   : failure(TROUPE_INTERNAL, troupe_error_text(rc));
}

static bool take_reply(struct pass *p, struct troupe_bytes payload)
{
    Troupe__Rpc__Import *reply = troupe__rpc__import__unpack(NULL, payload.len, payload.data);
    if (reply == NULL)
        return false;
    bool ok = p->left == 0 || reply->upload != NULL;
    p->outcome = reply->outcome;
    if (reply->upload != NULL) {
        p->has_upload = true;
        p->upload.id = reply->upload->id;
        p->upload.changes = reply->upload->changes;
        p->upload.digest = reply->upload->digest;
    }
    troupe__rpc__import__free_unpacked(reply, NULL);
    return ok;
}

static struct troupe_call_result send_parts(struct pass *p, struct troupe_batch *batch)
{
    while (!load_run_must_stop(p->sender->run)) {
        struct troupe_call_result result = send_part(p, batch, false);
        if (result.status == TROUPE_OK && !take_reply(p, result.payload))
            return failure(TROUPE_INTERNAL, "cannot decode the reply");
        if (result.status != TROUPE_OK || p->left == 0)
            return result;
        p->sender->run->read_bytes = p->dry_run ? p->record->start.offset : p->at.offset;
    }
    return failure(TROUPE_CANCELLED, "not imported: the import has stopped");
}

static bool has_changed(const struct pass *p, const struct troupe_call_result *result)
{
    return result->status == TROUPE_OK && p->outcome != TROUPE__RPC__IMPORT__OUTCOME__SAME;
}

static void upload(struct import_sender *s, const struct import_record *r)
{
    struct troupe_batch *batch = troupe_batch_new(s->run->client);
    struct pass p = begin_pass(s, r, true);
    struct troupe_call_result result = send_parts(&p, batch);
    if (!s->dry_run && has_changed(&p, &result)) {
        p = begin_pass(s, r, false);
        result = send_parts(&p, batch);
    }
    load_report_sent(&s->run->report, 1);
    load_report_result(&s->run->report, s->run->line, &result);
    if (!p.dry_run && p.has_upload && result.answered && !has_changed(&p, &result))
        send_part(&p, batch, true);
    troupe_batch_free(batch);
}

int import_send(struct import_sender *s, const struct import_record *r)
{
    struct pass p = begin_pass(s, r, s->dry_run);
    const struct load_line call = {.kind = r->state.kind,
                                   .id = r->state.id,
                                   .method = troupe_bytes_of("$import"),
                                   .payload = next_request(&p, false),
                                   .ack = TROUPE_ACK_DURABLE};
    if (call.payload.data == NULL)
        load_report_malformed(&s->run->report, s->run->line, UNREADABLE);
    else if (p.left > 0)
        upload(s, r);
    else
        return load_run_add(s->run, &call);
    return 0;
}
