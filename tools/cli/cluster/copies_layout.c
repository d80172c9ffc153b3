/* See copies_layout.h. */
#include "tools/cli/cluster/copies_layout.h"

#include "tools/cli/common/output.h"

enum { PEERS_SHOWN = 8 };

static const char NO_TRAIL[] = "none; unsaved changes are lost if the process is killed";

/* Prints "node-2 for 683 partitions, node-3 for 682". */
static void print_backups(FILE *out, const Troupe__Rpc__NodeCopies *c)
{
    char number[OUTPUT_NUMBER_BYTES];
    size_t n = 0;
    for (size_t i = 0; i < c->n_peers; i++) {
        if (c->peers[i]->partitions == 0 || n++ >= PEERS_SHOWN)
            continue;
        fprintf(out, "%s%s for %s", n == 1 ? "" : ", ", c->peers[i]->node,
                output_number(c->peers[i]->partitions, number));
        if (n == 1)
            fprintf(out, " partition%s", output_s(c->peers[i]->partitions));
    }
    if (n > PEERS_SHOWN)
        fprintf(out, ", and %zu more nodes", n - PEERS_SHOWN);
    fputs(n == 0 ? "none\n" : "\n", out);
}

static void print_held(FILE *out, const Troupe__Rpc__NodeCopies *c)
{
    char number[OUTPUT_NUMBER_BYTES], bytes[OUTPUT_NUMBER_BYTES], max[OUTPUT_NUMBER_BYTES];
    fprintf(out, "%-13s%s of %s", "holds", output_bytes(c->held_bytes, bytes),
            output_bytes(c->held_bytes_max, max));
    for (size_t i = 0, n = 0; i < c->n_peers; i++)
        if (c->peers[i]->held > 0 && n++ < PEERS_SHOWN)
            fprintf(out, "%s %s record%s from %s", n == 1 ? ":" : ",",
                    output_number(c->peers[i]->held, number), output_s(c->peers[i]->held),
                    c->peers[i]->node);
    putc('\n', out);
}

void copies_layout(FILE *out, const Troupe__Rpc__NodeStatus *status)
{
    char a[OUTPUT_NUMBER_BYTES], b[OUTPUT_NUMBER_BYTES], max[OUTPUT_NUMBER_BYTES];
    const Troupe__Rpc__NodeCopies *c = status->copies;
    if (c == NULL)
        return;
    if (c->trail_bytes_max == 0)
        fprintf(out, "%-13s%s\n", "trail", NO_TRAIL);
    else
        fprintf(out, "%-13s%s record%s, %s of %s\n", "trail", output_number(c->trail_records, a),
                output_s(c->trail_records), output_bytes(c->trail_bytes, b),
                output_bytes(c->trail_bytes_max, max));
    if (c->partitions_paired > 0 || c->replica_replies > 0 || c->replica_as_durable > 0) {
        fprintf(out, "%-13s%s replies at that level, %s served as durable\n%-13s", "replica",
                output_number(c->replica_replies, a), output_number(c->replica_as_durable, b),
                "backups");
        print_backups(out, c);
    }
    if (c->held > 0)
        print_held(out, c);
}

bool copies_layout_short(FILE *out, const Troupe__Rpc__NodeStatus *status)
{
    const Troupe__Rpc__NodeCopies *c = status->copies;
    if (c == NULL)
        return false;
    if (c->trail_bytes_max == 0)
        fprintf(out, "%-13sof %s: %s\n", "trail", status->name, NO_TRAIL);
    if (c->partitions_paired > 0) {
        fprintf(out, "%-13sof %s: ", "backups", status->name);
        print_backups(out, c);
    }
    return c->trail_bytes_max == 0 || c->partitions_paired > 0;
}
