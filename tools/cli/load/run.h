/* A run of `troupe load` or `troupe import`: from the options to the exit code, but for the
 * reading. In this order: open, begin, add for each line until must_stop, end, close. */
#ifndef TROUPE_TOOLS_CLI_LOAD_RUN_H
#define TROUPE_TOOLS_CLI_LOAD_RUN_H

#include "tools/cli/common/options.h"
#include "tools/cli/common/progress.h"
#include "tools/cli/load/streams.h"

enum { LOAD_TIMEOUT_MS = 30000 };

struct load_run {
    /* Set before load_run_open. */
    const char *command;
    const char *contents; /* of the input: "calls" */
    struct common common;
    uint32_t batch_calls, in_flight;
    unsigned flags; /* of the calls: enum troupe_call_flags */
    const char *errors_path, *replies_path;
    bool appends; /* to these two, which an earlier run has begun */

    /* Kept up by the reader: the last line, and how far that is. whole_bytes 0: not known. */
    uint64_t line, read_bytes, whole_bytes;

    struct troupe_client *client;
    struct load_report report;
    struct streams streams;
    struct progress progress;
    uint64_t started_ms;
    double seconds; /* from begin to end */
    bool begun;
};

/* Opens the client and the files of the options, which must not be `input`. 0, or an exit code
 * after saying why; load_run_close after either. */
int load_run_open(struct load_run *run, int input);
/* Starts the streams and the bar, and catches signals. Returns as above. */
int load_run_begin(struct load_run *run);
/* Makes the call of run->line; one that no node would take is reported as malformed. Returns as
 * above. */
int load_run_add(struct load_run *run, const struct load_line *call);
/* Sends what has been added so far. Returns as above. */
int load_run_flush(struct load_run *run);
/* Draws the bar, and returns whether no more calls are to be made. */
bool load_run_must_stop(struct load_run *run);
/* Waits for the last answers. rc: the exit code so far, which it returns or changes. */
int load_run_end(struct load_run *run, int rc);
/* Returns the exit code of a run that has ended, and says why it has stopped early. */
int load_run_exit_code(struct load_run *run, int rc);
/* Returns rc, or another exit code if a file could not be written. */
int load_run_close(struct load_run *run, int rc);

#endif
