/* Kinds of entities: those that this node's plug-ins bring (kinds.c), and which of them the cluster
 * has opened (opening.c; docs/guides/c-plugins.md).
 *
 * Programs of different versions, with different kinds, run in one cluster while it is upgraded. A
 * call to an entity that may exist must not be answered NOT_FOUND by a node that lacks its kind,
 * and no state may be written in a form that some node cannot read. So a kind *opens*: calls of it
 * run only when every active node has it, and states are written in the version that all have.
 * Which kinds have opened, and at which version, the store remembers; an open kind stays open. A
 * node that lacks an open kind could not run its entities. If another node has it, this one takes
 * no partitions, and forwards; if nobody has, only calls of that kind are refused (lacks.c).
 *
 * Each node writes what it has into its own lease row, and reads the rows of the others with each
 * renewal of its lease. Whoever sees that a kind can open changes what the store remembers, by
 * compare and set.
 *
 * A row that has no list yet delays the opening.
 *
 * A list of kinds is a text, "name:version,name:version", in the order in which they opened. Names
 * that begin with $ are not kinds: they record maps, indexes, policies and marks. */
#ifndef TROUPE_NODE_KINDS_H
#define TROUPE_NODE_KINDS_H

#include "cluster/lease.h"
#include "common/base/built_in.h"
#include "common/base/list.h"
#include "node/calls/calls.h"
#include "node/effects/catalog.h"
#include "node/kinds/mixed.h"
#include "node/kinds/slow.h"
#include "node/workers/workers.h"
#include "troupe/entity.h"

enum {
    KINDS_MAX = 250,
    METHODS_MAX = 250,
    RESTARTS_REMEMBERED = 16,   /* crash times of one entity */
    REQUEST_WINDOW_MS = 600000, /* for how long an entity remembers request ids, by default */
    KINDS_WHY_BYTES = 400,
};

_Static_assert((int)KINDS_MAX < (int)KIND_TOPIC && (int)METHODS_MAX <= (int)BUILT_IN_FIRST,
               "kinds are bytes, as are their own methods");

struct borrowed_layout;
struct index_registry;
struct kinds;
struct registered_index;
struct state_format;

/* ---- the kinds of this node ---- */

/* Of a kind whose entities crash in numbers: see node/entities/lifecycle/breaker.c. */
struct breaker {
    bool tripped;       /* calls are refused; all that follows tells of it, or leads there */
    bool stops;         /* its entities are still to be stopped */
    uint32_t crashed_n; /* different entities since … */
    uint64_t since_ns;
    uint32_t hold_ms;
    uint64_t until_ns; /* then a call is let through … */
    uint64_t probe;    /* … to this entity, by its hash; 0: none is under way */
    uint64_t opens_ns; /* all calls are let through then, unless an entity crashes before */
    char why[256];
};

struct kind {
    /* For all to read. */
    /* Messages refer to methods by index, so `def` keeps the methods that workers no longer declare
     * (redeclare.c). kind_declared has only the current ones. */
    const struct troupe_kind *def;
    struct troupe_kind_options options; /* with defaults filled in */
    struct troupe_bytes name;
    uint32_t write_version; /* in which states are written; at most def->state_version */
    uint32_t map;           /* the revision of its map (storage/store_tables.h); 0: it has none */
    bool served;            /* this node can run it; see kinds_serve */
    bool open;              /* calls may run here */
    bool opening;           /* will probably open soon: calls wait */
    bool removed;           /* no worker declares the kind any more */
    bool paused; /* removed, or the workers' state version is not the cluster's: nothing runs */
    bool is_protected;                /* has a policy, or has had one: see protection.c */
    bool is_policy_recorded;          /* caches policy_is_recorded */
    bool binds_call_keys;             /* a call's `key` depends on its caller: see protection.c */
    bool is_indexed;                  /* has had an index since the node started */
    const struct worker_kind *worker; /* runs its callbacks; NULL: this process does */
    struct kind_slots *slots; /* holds `def` after workers have changed the kind; else NULL */
    uint32_t revision;        /* counts the changes of the workers' code */
    uint32_t code;            /* a hash of the code, for index_revision */
    uint16_t program;         /* of that worker */
    uint64_t entities_n;      /* in memory; node/entities counts them … */
    uint64_t crashes_n;       /* crashes of entities; likewise */
    struct tally *tally;      /* of its calls: tally.h */
    const struct registered_index *registered; /* see index_registry.h */
    size_t registered_n;
    /* The last declaration under which an entity has changed; see kinds_note_changed_entity. */
    const struct worker_kind *changed_under;

    /* Of node/entities. */
    const struct state_format *format; /* see node/entities/format/format.h */
    uint32_t map_without_in;           /* the last `map` that was found to have no `in` */
    struct breaker breaker;
    /* Of a state that is a message with pointers, else NULL; see node/entities/run/dangling.h. */
    const struct borrowed_layout *layout;
    struct troupe_bytes image; /* of its plug-in, if the state must not point there */
    uint64_t *search_ns;       /* by method, then for other callbacks: when a whole search is due */
    bool borrows;              /* a search has found something */
    /* Time in slow callbacks; see node/entities/run/runqueue.c. */
    struct {
        uint64_t ns;      /* in all */
        uint64_t from_ns; /* in all before this second */
        uint64_t last_ns; /* in the second before this one */
        bool many;        /* entities of this kind go through the run queue */
    } slow;
    struct list dirty;           /* entities with changes, oldest change first */
    uint64_t newer_told_ns;      /* the log told then of an entity of a newer version; 0: never */
    uint64_t large_told_ns;      /* the same of an entity with a large state */
    uint64_t refusal_told_ns;    /* the same of a function that has refused an entity */
    bool uses_also[METHODS_MAX]; /* by method: a worker has returned `also` for it */
    bool told_of_rule[METHODS_MAX]; /* by method: the log has warned of a send to it */
    bool advised;                   /* the log has suggested collections for a large state */

    /* Of this part. */
    bool closed_told; /* the log has told that nodes lack it */
    bool lack_of_policy_logged;
};

/* All methods that workers have declared for a kind since the node started. */
struct kind_slots {
    struct troupe_kind def;
    struct troupe_method methods[METHODS_MAX];
    const struct worker_method *current[METHODS_MAX]; /* NULL: the method has been removed */
    uint64_t writes_since_ns[METHODS_MAX]; /* when a reading method began to write; 0: never */
};

/* Takes the kinds of the configuration; self, fx, calls and lease are set by node/runtime/wire.c
 * before. TROUPE_EINVAL: errmsg says what is wrong with which kind. TROUPE_ENOMEM. */
int kinds_init(struct kinds *kinds, const struct runtime_config *config, char *errmsg);
void kinds_close(struct kinds *kinds);

/* Gives a program the kinds of `hello`; see invocation_owner.declares. Call kinds_code_changed
 * next. */
bool kinds_redeclare(struct kinds *kinds, const struct workers *ws, uint16_t program,
                     const struct worker_hello *hello, bool must_serve, char why[WORKER_WHY_BYTES]);
/* Notes that a program runs other code, and tells the other nodes. */
void kinds_code_changed(struct kinds *kinds, const struct workers *ws, uint16_t program);

/* Returns the kind as its plugin or its current workers declare it. */
static inline const struct troupe_kind *kind_declared(const struct kind *kind)
{
    return kind->worker == NULL ? kind->def : &kind->worker->kind;
}

/* Returns the declaration of a method of a worker's kind; NULL: the method has been removed. */
static inline const struct worker_method *kind_worker_method(const struct kind *kind, size_t method)
{
    return kind->slots == NULL ? &kind->worker->methods[method] : kind->slots->current[method];
}

/* Returns the kind, even a removed one; NULL: this node has never had it. */
struct kind *kinds_named(const struct kinds *kinds, struct troupe_bytes name);
/* Returns the index of a method, the number of one that every kind has, or -1. */
int kind_method(const struct kind *kind, struct troupe_bytes name);
/* Returns whether this node has the method, and it is $get or is declared to read. */
bool kinds_is_read(const struct kinds *kinds, struct troupe_bytes kind, struct troupe_bytes method);
/* Returns the name of the method with that number. */
const char *kind_method_name(const struct kind *kind, uint16_t method);
/* Finds the message types of a method's request and reply, which may be NULL. Returns false if
 * there is no such method. Any thread may call this. */
bool kinds_method_types(const struct kinds *kinds, struct troupe_bytes kind,
                        struct troupe_bytes name, const ProtobufCMessageDescriptor **request,
                        const ProtobufCMessageDescriptor **response);
/* Writes the error message for a call to a method that the kind does not have. */
void kind_explain_no_method(const struct kind *kind, struct troupe_bytes name,
                            char why[KINDS_WHY_BYTES]);
/* Lists the names of this node's kinds, with commas. */
void kinds_list_own(const struct kinds *kinds, char *text, size_t bytes);
/* Notes whether this node can run the kind from now on, as it can at first. The others are told;
 * calls go to a node that can, or are refused. Its entities in memory are the caller's business. */
void kinds_serve(struct kinds *kinds, struct kind *kind, bool serves);
/* Returns whether the kind can write states of that version. */
bool state_version_can_write(const struct troupe_kind *def, uint32_t version);
/* The format of a refusal. It takes the kind's name, the code's version and the cluster's. */
#define KINDS_LOWER_VERSION                                                                        \
    "kind '%s' has state version %u in this code, but its states have version %u: deploy code "    \
    "with that version or a higher one"
/* Returns whether the kind's version has been raised under a map, or its map may be ahead of its
 * code (maps.c). */
bool kinds_may_differ_from_map(const struct kinds *kinds, const struct kind *k);

/* ---- telling the others, and hearing them ---- */

/* Notes that the node has registered: with its next renewal it tells what it has. */
void kinds_registered(struct kinds *kinds);
/* Returns what the next renewal has to write into this node's row, or NULL if the row is sure
 * to stay current. The result is valid until the next call. */
const char *kinds_to_tell(struct kinds *kinds);
/* Reads the rows of the other active nodes, which a renewal has brought. */
void kinds_renewed(struct kinds *kinds, const struct store_renew *renew);
/* Takes the store's reply to a change of the cluster's list. If the change was based on an outdated
 * list, reads the current one. */
void kinds_note_change(struct kinds *kinds, const struct store_kinds *change);
/* Returns whether the store still has to answer whether a kind has opened. */
bool kinds_is_out(const struct kinds *kinds);

/* Reads the rows again for a call to a kind that is not open; calls that are parked are tried again
 * then. False: the rows have just been read, or there is no lease. */
bool kinds_look_for_news(struct kinds *kinds);

/* ---- what is open ---- */

/* Returns whether a renewal has told which kinds have opened. */
bool kinds_are_known(const struct kinds *kinds);
/* Returns kinds_are_known, and that no kind of this node is about to open. */
bool kinds_are_settled(const struct kinds *kinds);
/* Returns whether the kind has opened in the cluster, whether this node has it or not. */
bool kinds_have_opened(const struct kinds *kinds, struct troupe_bytes name);
/* Returns whether this node takes no partitions, as another has more of the kinds that have opened.
 * Inline, as each partition needs it. */
static inline bool kinds_lacks(const struct kinds *kinds);
/* Returns whether this node lacks something, or another one is still to tell what it has: then
 * partitions that are here may move to where a kind runs. */
bool kinds_may_move(const struct kinds *kinds);
/* Returns why this node takes no partitions, for people; "": it takes some. */
const char *kinds_why(const struct kinds *kinds);
/* Returns whether a kind has opened, and this node refuses its calls, since no node that takes
 * partitions runs it. why: what to do about it. */
bool kinds_refuses(const struct kinds *kinds, struct troupe_bytes name, char why[KINDS_WHY_BYTES]);

/* Facts about the cluster's stored data. They are entries of its list, and are never removed. */
enum kinds_mark {
    MARK_ENTRIES = 1 << 0, /* "$entries": an entity has had a collection */
    MARK_BACKLOG = 1 << 1, /* "$backlog": an entity has had one that its kind does not declare */
    MARK_HISTORY = 1 << 2 | MARK_BACKLOG, /* "$history": an entity has had history records */
};

/* Sets the mark on this node at once, and in the cluster's list in the background. */
void kinds_set_mark(struct kinds *kinds, enum kinds_mark mark);
bool kinds_has_mark(const struct kinds *kinds, enum kinds_mark mark);

/* ---- who has a kind ---- */

/* Returns whether some active node has the kind, as far as it tells. */
bool kinds_has_somebody(const struct kinds *kinds, struct troupe_bytes name);
/* Returns whether some active node does not tell what it has. */
bool kinds_may_have_somebody(const struct kinds *kinds);
/* Returns the name of an active node that has the kind, or does not tell; NULL: none. */
const char *kinds_holder(const struct kinds *kinds, struct troupe_bytes name);
/* Lists the names of the active nodes that lack the kind, this one included, with commas. "": none.
 */
void kinds_list_lacking(const struct kinds *kinds, struct troupe_bytes name, char *text,
                        size_t bytes);

/* ---- lists ---- */

/* Reads the next entry of a list, which moves on. Names that begin with $, and malformed entries,
 * are skipped. False: there is none. */
bool kinds_next(const char **list, struct troupe_bytes *name, uint32_t *version);
/* Returns whether the list has the kind, and at which version. */
bool kinds_find(const char *list, struct troupe_bytes name, uint32_t *version);
/* Returns the list without that kind, in the arena; NULL: out of memory. */
const char *kinds_without(const char *list, struct troupe_bytes name, struct arena *arena);

/* ---- the part ---- */

/* Another active node, as its row tells. */
struct kinds_row {
    const char *name;
    const char *kinds; /* a list; NULL: the row does not tell */
    struct interface interface;
    bool draining;
};

enum { KINDS_REPLACED_MAX = 8 };

struct kinds_open {
    /* For whoever shows it: see kinds_opened. */
    char *open;             /* the cluster's list, as last read */
    char *mine;             /* this node's row: see rows.c */
    struct kinds_row *rows; /* of the others, as of the last renewal */
    size_t rows_n;
    char why[KINDS_WHY_BYTES]; /* why this node takes no partitions, for people */

    /* Of this part. */
    bool ahead;             /* takes no partitions only because it has newer state versions */
    struct arena arenas[2]; /* of the rows of the last renewal, and of the one before */
    uint32_t arena;         /* which of them is the last one's */
    char *maps;             /* the maps in `open` */
    /* Hashes of the first lists that this node has replaced since it sent the last renewal. */
    uint64_t replaced[KINDS_REPLACED_MAX];
    uint32_t replaced_n;
    bool known;         /* a renewal has told what is open */
    bool told, telling; /* `mine` is in our row; it is on its way there */
    bool unanswered;    /* the last renewal has a new list, and has not succeeded */
    bool repeats;       /* such a renewal has failed, so each renewal writes `mine` */
    uint64_t read_ns;   /* when the rows were read last */
    bool wanted;        /* calls wait for the rows to be read again */
    unsigned marks;     /* bits of enum kinds_mark that this node has set or read */
    bool lacks;
    bool untold;                   /* another active node has not told yet */
    char refused[KINDS_WHY_BYTES]; /* kinds of which the log has told so */
};

struct kinds {
    /* For all to read. A kind's number is its place. all[max] stands for a kind or method that
     * this node does not know: it is never open. */
    struct kind *all;
    size_t n, max; /* workers can add kinds, up to max */
    struct catalog_slot *catalog;
    struct mixed mixed;
    struct index_registry *registry;
    struct failures *failures; /* see failures.h */
    uint32_t maps_n;           /* in use in the cluster, also of kinds that this node lacks */
    uint32_t maps_changes_n;   /* how often they were found changed */
    bool has_had_policy;       /* any kind, also one that this node lacks */
    bool has_late_policy;      /* see protection.c */

    /* Of node/releases. */
    bool awaits_verdict; /* on the code with which the node has started, so it may not register */
    bool has_news_for_record; /* a kind may have changed, opened or been saved */

    /* Of this part. */
    const struct self *self;
    struct effects *fx;
    struct calls *calls;
    struct lease *lease;
    struct kinds_open opened;
    struct catalog_slot own_catalog; /* used if the driver has no slot */
    struct kinds_catalog *catalogs;  /* all that have been published */
    struct store_slot set;
    struct slow slow; /* calls that took long */
};

/* Returns all that is known of what is open, and who has what. */
const struct kinds_open *kinds_opened(const struct kinds *kinds);

/* Notes that the kind's current fields are going to be saved. */
static inline void kinds_note_changed_entity(struct kinds *kinds, struct kind *kind)
{
    if (kind->changed_under == kind->worker)
        return;
    kind->changed_under = kind->worker;
    kinds->has_news_for_record = true;
}

/* Inline, for it is asked for each partition. */
static inline bool kinds_lacks(const struct kinds *kinds)
{
    return kinds->opened.lacks;
}

#endif
