/* A plug-in's kinds, each wrapped: the node calls the wrapper's callbacks, and these call the
 * kind's own, measure them, hand them payloads that are blocks of their own, and look whether they
 * did what they say. Callbacks that a kind does not have, the wrapper has not either. */
#ifndef TROUPE_SDK_TESTKIT_PROGRAM_H
#define TROUPE_SDK_TESTKIT_PROGRAM_H

#include "node/workers/hello.h"
#include "troupe/entity.h"

struct program {
    struct mirror *mirror;            /* see checks.c */
    struct program *next;             /* of the same world */
    const struct troupe_kind **real;  /* as the plug-in has them … */
    const struct troupe_kind **kinds; /* … and as the node gets them, in the same order */
    size_t n;
    const struct worker_hello
        *hello; /* of the worker that has the kinds; NULL: a plug-in has them */
};

struct program *program_new(const struct troupe_plugin *plugin);
/* A worker's kinds, whose callbacks belong to node/entities: what there is to see of them, remote.c
 * sees. */
struct program *program_of_worker(const struct worker_hello *hello);
void program_free(struct program *p);

#endif
