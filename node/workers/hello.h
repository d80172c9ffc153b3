/* Parses `hello`, a worker's first message, which declares the kinds that the worker serves
 * (docs/reference/worker-protocol.md). */
#ifndef TROUPE_NODE_HELLO_H
#define TROUPE_NODE_HELLO_H

#include "common/base/arena.h"
#include "proto/history/redact.h"
#include "proto/json/type.h"
#include "troupe/entity.h"

enum {
    WORKER_PROTOCOL = 1,
    WORKER_SLOTS = 128, /* default number of invocations that a worker runs at once */
    WORKER_SLOTS_MAX = 4096,
    WORKER_TIMEOUT_MS = 10000, /* default timeout of a call */
    WORKER_TASK_SLOTS = 256,   /* default number of attempts that a task worker runs at once */
    WORKER_TASKS_MAX = 250,
    TASK_NAME_BYTES_MAX = 63,
    TASK_TIMEOUT_MS = 600000,
    TASK_TIMEOUT_MS_MAX = 86400000,
    TASK_ATTEMPTS = 5,
    TASK_ATTEMPTS_MAX = 1000000,
    WORKER_WHY_BYTES = 512,
    WORKER_CODE_BYTES = 72, /* a longer code version is cut */
};

/* Callbacks other than method calls, in the order in which they appear in an invocation. */
enum worker_type {
    WORKER_UPGRADE,
    WORKER_JUDGE,
    WORKER_START,
    WORKER_VIEW,
    WORKER_TAKEN,
    WORKER_REREAD,
    WORKER_TIMER,
    WORKER_REMINDER,
    WORKER_EVENT,
    WORKER_SENT,
    WORKER_WATCHERS,
    WORKER_TYPES_N,
};
/* Protocol name of each type, such as "upgrade" for WORKER_UPGRADE. */
extern const char *const worker_type_names[WORKER_TYPES_N];

/* The parts of a method's declaration that struct troupe_method has no field for. */
struct worker_method {
    const char *text; /* a one-line description, or "" */
    /* The names of the request's members, ending with NULL. NULL: the method does not list them. */
    const char *const *parameters;
    uint32_t timeout_ms;
    uint32_t batch_bytes; /* the state size from which calls may be batched; 0: never */
    bool repeatable;      /* the method may run again because of another call */
    bool is_volatile;     /* the method's changes are not saved */
};

struct worker_history {
    uint32_t changes, days; /* the retention; both are at least 1 */
    struct redaction redact;
    bool after_delete;
};

/* The stored form of a kind's fields and collections: see proto/layout/layout.h. */
struct worker_layout {
    /* JSON with `language`, `upgrade`, `upgrade_entry` and `fields`; NULL: the worker gives none.
     */
    const char *text;
    const char *removed; /* JSON: the paths of the stored members that the code no longer needs */
    uint64_t hash;       /* of the kind's name, its state version and `text`; 1 to 2^63 - 1 */
};

/* The groups that an index can have. */
struct worker_groups {
    const char *type;          /* "integer", "uuid", or else any text */
    const char *const *values; /* all groups, and then NULL; NULL: they are not known */
};

struct worker_kind {
    struct troupe_kind kind;   /* the kind as the node runs it; payloads and states are JSON */
    unsigned handles;          /* bit 1 << enum worker_type for each callback that the kind has */
    bool has_watchers_table;   /* see node/workers/entity/announced.h */
    bool has_varying_defaults; /* each saved state gets `upgrade`, which may save them */
    const struct worker_method *methods; /* in the order of kind.methods */
    const char *parent; /* the kind from which the policy inherits roles, or NULL */
    const struct worker_history *history; /* NULL: the kind keeps none */
    struct worker_layout layout;
    const struct worker_groups *groups; /* in the order of kind.indexes */
    /* A hash of the program's code if the kind has indexes, or else 0. As a part of the
     * declaration, it tells which code has computed the rows of a result. */
    uint32_t code;
};

struct worker_task {
    const char *name;
    uint32_t timeout_ms, attempts;
    uint32_t concurrency; /* attempts at once on this node; 0: no limit */
};

/* A hello declares either kinds or tasks. */
struct worker_hello {
    const char *program, *code; /* the program's name and version, for display */
    const char *replaces;       /* the code version of the worker's predecessor, or "" */
    /* `digest` is a hash of all that is declared about the kinds. `shape` covers only names, flags
     * and versions: a schema can contain a default that differs from process to process. */
    uint64_t digest, shape;
    uint32_t slots;
    const struct worker_kind *kinds;
    size_t kinds_n;
    bool wants_causes, wants_room;
    bool has_tasks;     /* with kinds: the program also has tasks, for another connection */
    bool finishes;      /* the worker sends `finish` for cancelled attempts too, and obeys `exit` */
    bool overdue;       /* the worker wants to know which attempts have timed out */
    bool starts_spares; /* the worker obeys `spare` */
    bool is_spare;      /* another worker has started this one in response to `spare` */
    const struct worker_task *tasks;
    size_t tasks_n;
};

/* Parses a `hello` message; `text` is the JSON value of its "hello" member. Each kind gets the
 * callback functions of `callbacks`, whose other fields are ignored. The result lives in the arena.
 * Errors, explained in `why`: TROUPE_EMALFORMED, TROUPE_EVERSION (another protocol version),
 * TROUPE_ENOMEM. */
int worker_hello_read(struct arena *arena, struct troupe_bytes text,
                      const struct troupe_kind *callbacks, struct worker_hello *hello,
                      char why[WORKER_WHY_BYTES]);

/* Returns whether `text`, as above, declares tasks and no kinds. Such a hello needs no `callbacks`.
 */
bool worker_hello_is_for_tasks(struct troupe_bytes text);
/* Returns whether the name has 1 to 63 ASCII letters, digits, underscores, dots and hyphens. */
bool worker_is_task_name(struct troupe_bytes name);

/* Returns the task with this name, or NULL. */
const struct worker_task *worker_hello_task(const struct worker_hello *hello, const char *name);
/* Returns the kind with this name, or NULL. */
const struct worker_kind *worker_hello_kind(const struct worker_hello *hello, const char *name);
/* Returns the kind's part of worker_hello.shape. */
uint64_t worker_kind_shape(const struct worker_kind *k);
/* Returns a hash of an earlier hash and more bytes. */
uint64_t worker_hash(uint64_t hash, struct troupe_bytes more);

#endif
