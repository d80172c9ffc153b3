/* The kinds of this node: those of plug-ins, which are shared objects that export kinds, and those
 * that workers run. */
#ifndef TROUPE_NODE_SHELL_CORE_KINDS_H
#define TROUPE_NODE_SHELL_CORE_KINDS_H

#include "common/base/name.h"
#include "node/workers/hello.h"

enum { KINDS_LOADED_MAX = 250, KINDS_ERRMSG_BYTES = 512 };

struct kinds {
    const struct troupe_kind *all[KINDS_LOADED_MAX];
    const char *versions[KINDS_LOADED_MAX]; /* of their plug-ins */
    void *objects[KINDS_LOADED_MAX];        /* the plug-ins, for dlsym */
    uint32_t codes[KINDS_LOADED_MAX];       /* hashes of their files */
    size_t n;
    /* Copies of the kinds that were loaded under another name. */
    struct troupe_kind renamed[KINDS_LOADED_MAX];
    char names[KINDS_LOADED_MAX][NAME_KIND_BYTES_MAX + 1];
};

/* Loads the files of a comma-separated list. A name without a slash is looked for in the working
 * directory, then beside the executable, in ../lib and ../lib/troupe of it. NAME=FILE loads the
 * only kind of a file under that name. Plug-ins stay loaded for the process's life. *kinds must not
 * move as long as all[] is used. Non-zero: errmsg names the file and says what is wrong. */
int kinds_load(struct kinds *kinds, const char *files, char errmsg[KINDS_ERRMSG_BYTES]);
/* Adds the kinds of a worker, whose hello must live as long as they. TROUPE_ELIMIT: too many. */
int kinds_add_worker(struct kinds *kinds, const struct worker_hello *hello,
                     char errmsg[KINDS_ERRMSG_BYTES]);
/* Implements runtime_config.code_of. */
uint32_t kinds_code_of(void *kinds, const struct troupe_kind *def);

#endif
