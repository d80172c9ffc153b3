/* See black_box.h. Everything here may find a box that was hit by a wild pointer: numbers are
 * checked before they are used, texts are read to their end or their limit. */
#include "common/base/black_box.h"

#include <stdio.h>

#include "common/base/utf8.h"

_Static_assert(BLACK_BOX_KINDS_MAX <= UINT8_MAX, "a note has the kind's number in a byte");

/* Copies whole characters of UTF-8 only: what is cut is compared and stored. */
static void copy_name(char to[BLACK_BOX_NAME_BYTES], const char *from)
{
    size_t len = from == NULL ? 0 : strnlen(from, BLACK_BOX_NAME_BYTES);
    if (len == BLACK_BOX_NAME_BYTES)
        for (len--; len > 0 && ((uint8_t)from[len] & 0xC0) == 0x80; len--)
            continue;
    memcpy(to, from == NULL ? "" : from, len);
    memset(to + len, 0, BLACK_BOX_NAME_BYTES - len);
}

void black_box_add_kind(struct black_box *box, const char *name, const char *version)
{
    if (box->kinds_n == BLACK_BOX_KINDS_MAX)
        return;
    struct black_box_kind *k = &box->kinds[box->kinds_n++];
    copy_name(k->name, name);
    copy_name(k->version, version);
    k->methods_at = box->methods_n;
    k->methods_n = 0;
}

void black_box_add_method(struct black_box *box, const char *name)
{
    if (box->methods_n == BLACK_BOX_METHODS_MAX || box->kinds_n == 0)
        return;
    copy_name(box->methods[box->methods_n++], name);
    box->kinds[box->kinds_n - 1].methods_n++;
}

void black_box_set_doing(struct black_box *box, const char *doing)
{
    snprintf(box->doing, sizeof box->doing, "%s", doing);
}

void black_box_set_generation(struct black_box *box, uint64_t generation)
{
    box->generation = generation;
    box->generation_inverted = ~generation;
}

/* ---- reading ---- */

uint64_t black_box_generation(const struct black_box *box)
{
    return box->generation == ~box->generation_inverted ? box->generation : 0;
}

static void read_text(char to[BLACK_BOX_NAME_BYTES], const char *from)
{
    size_t len = strnlen(from, BLACK_BOX_NAME_BYTES - 1);
    memcpy(to, from, len);
    to[len] = '\0';
}

static void read_method(const struct black_box *box, const struct black_box_kind *k,
                        uint32_t method, char text[BLACK_BOX_NAME_BYTES])
{
    uint64_t at = (uint64_t)k->methods_at + method;
    const char *why;
    text[0] = '\0';
    if (method < k->methods_n && at < BLACK_BOX_METHODS_MAX)
        read_text(text, box->methods[at]);
    if (name_check_kind(troupe_bytes_of(text), &why) != 0) /* names of methods have the same form */
        snprintf(text, BLACK_BOX_NAME_BYTES, "%u", method);
}

bool black_box_read(const struct black_box *box, struct black_box_report *report)
{
    *report = (struct black_box_report){0};
    uint64_t turn = atomic_load_explicit(&box->turn, memory_order_acquire);
    struct black_box_note note = box->note;
    atomic_thread_fence(memory_order_acquire);
    if (atomic_load_explicit(&box->turn, memory_order_relaxed) != turn || turn == 0)
        return false;
    const char *why;
    struct troupe_bytes id = troupe_bytes(note.id, note.id_len);
    if (note.task.callback >= BLACK_BOX_CALLBACKS_N || note.task.kind >= BLACK_BOX_KINDS_MAX ||
        name_check_id(id, &why) != 0)
        return false;
    const struct black_box_kind *k = &box->kinds[note.task.kind];
    report->turn = turn;
    report->running = turn % 2 == 1;
    report->callback = (enum black_box_callback)note.task.callback;
    report->step_ns = note.task.step_ns;
    report->client = note.task.client;
    report->sequence = note.task.sequence;
    read_text(report->kind, k->name);
    read_text(report->version, k->version);
    if (!utf8_is_valid(troupe_bytes_of(report->version)))
        report->version[0] = '\0';
    if (report->callback == BLACK_BOX_CALL)
        read_method(box, k, note.task.method, report->method);
    memcpy(report->id, note.id, sizeof note.id);
    report->id_len = note.id_len;
    if (name_check_kind(troupe_bytes_of(report->kind), &why) == 0)
        return true;
    *report = (struct black_box_report){0};
    return false;
}

/* ---- for people ---- */

void black_box_describe(const struct black_box_report *report, char text[BLACK_BOX_TEXT_BYTES])
{
    static const char *const names[BLACK_BOX_CALLBACKS_N] = {
        [BLACK_BOX_CALL] = "the method ", [BLACK_BOX_INFO] = "info",
        [BLACK_BOX_START] = "start",      [BLACK_BOX_UPGRADE] = "upgrade",
        [BLACK_BOX_SAVE] = "save",        [BLACK_BOX_STOP] = "stop",
        [BLACK_BOX_MEMORY] = "memory",    [BLACK_BOX_ROLES] = "roles",
        [BLACK_BOX_INDEX] = "index rows",
    };
    int n = snprintf(text, BLACK_BOX_TEXT_BYTES, "%s%s of %s/", names[report->callback],
                     report->method, report->kind);
    name_escape(troupe_bytes(report->id, report->id_len), text + n,
                BLACK_BOX_TEXT_BYTES - (size_t)n);
}
