/* See trail_layout.h. */
#include "tools/cli/cluster/trail_layout.h"

#include "tools/cli/common/output.h"

static const char NO_TRAIL[] = "none; unsaved changes are lost if the process is killed";

void trail_layout(FILE *out, const Troupe__Rpc__NodeStatus *status)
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
}

bool trail_layout_short(FILE *out, const Troupe__Rpc__NodeStatus *status)
{
    const Troupe__Rpc__NodeCopies *c = status->copies;
    if (c == NULL || c->trail_bytes_max > 0)
        return false;
    fprintf(out, "%-13sof %s: %s\n", "trail", status->name, NO_TRAIL);
    return true;
}
