/* Makes lines of the node's log of what a worker prints. */
#ifndef TROUPE_NODE_SHELL_WORKERS_OUTPUT_H
#define TROUPE_NODE_SHELL_WORKERS_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    OUTPUT_LINE_BYTES = 64 << 10, /* longer lines are cut */
    OUTPUT_LAST_BYTES = 300,
    OUTPUT_STACK_LINES = 4,
    OUTPUT_PAUSE_MS = 1000,
    OUTPUT_PID_BYTES = 16,
};

struct worker_output {
    const char *command;
    char pid[OUTPUT_PID_BYTES];
    char line[OUTPUT_LINE_BYTES + 8]; /* so far, and its length */
    size_t len;

    /* For who asks why the worker has ended: the last line that was not empty, nor goes on with the
     * one before it; and how the last block of several lines begins. Stacks are such blocks, with
     * the innermost function first. */
    char last[OUTPUT_LAST_BYTES], stack[OUTPUT_LAST_BYTES];
    uint32_t block_n; /* lines since the last empty one, or the last pause */
    uint64_t last_ms;
};

/* The command must live as long as the output. */
void worker_output_init(struct worker_output *o, const char *command);
void worker_output_take(struct worker_output *o, const char *bytes, size_t len, uint64_t now_ms);
/* Logs what is left: there is no more to come. */
void worker_output_end(struct worker_output *o, uint64_t now_ms);

#endif
