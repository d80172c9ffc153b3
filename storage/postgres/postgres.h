/* The internal interface of the PostgreSQL store.
 *
 *   postgres.c      the store: queue, choice of a connection, deadlines
 *   log.c           its clock, and lines in the log
 *   conn.c          one connection: setting up, pipelining, reading, breaking
 *   dial.c          connecting: one host and address after the other
 *   connect_now.c   blocking connects, for operators' commands
 *   hosts.c         which hosts there are
 *   url.c           whether the url makes sense
 *   url_adapt.c     parameters of other drivers, and of a newer libpq
 *   server.c        which server a connection leads to
 *   advice.c        whether the server's settings are fit for a cluster
 *   room.c          how many connections the server has left, and how many the node keeps
 *   share.c         working on one connection while the server accepts no more
 *   extra.c         one more connection for reads, while the server has room
 *   hang.c          whether a connection hangs
 *   redial.c        which server a new connection would lead to
 *   settings.c      what each transaction sets
 *   send.c          a request as the messages of one transaction
 *   verdict.c       what an error of the server means
 *   restored.c      whether the database has gone back
 *   params.c        binary parameters
 *   migrate.c       the schema
 *
 * The operations are in ops/:
 *
 *   ops.c                            which statement belongs to which operation
 *   save.c save_sql.c                the statements of a save
 *   tables.c tables_out.c keeper.c   the requests of store_tables.h
 *   sections.c entries.c             the requests of store_entries.h
 *   index_sets.c indexes.c           the requests of store_indexes.h
 *   held.c                           which partitions a save need not look at
 *   lease.c partitions.c hold.c rows.c wakes.c blames.c waits.c inventory.c
 *                                    parameters and results of the other operations */
#ifndef TROUPE_POSTGRES_POSTGRES_H
#define TROUPE_POSTGRES_POSTGRES_H

#include <libpq-fe.h>
#include <uv.h>

#include "storage/connections.h"
#include "storage/postgres/params.h"
#include "storage/postgres/verdict.h"
#include "storage/request.h"
#include "storage/store.h"

enum {
    PG_PIPELINE_MAX = STORE_REQUESTS_PER_CONNECTION,
    PG_CONNECT_MS = 5000, /* for one attempt */
    PG_BACKOFF_MS_MIN = 100,
    PG_BACKOFF_MS_MAX = 2000,
    PG_LEASE_BACKOFF_MS_MAX = 200, /* of the lease's connection; a quarter more by chance */
    /* The lease's connection is given up after half of the lease without an answer, but these:
     * it must have failed and been made anew while the lease still lasts. */
    PG_LEASE_ANSWER_MS_MIN = 200,
    PG_CONNECT_MS_MIN = 1000,
    PG_ASK_LEASE_MS = 10000, /* between two looks where the lease's connection leads to now */
    PG_SCOUT_MS = 4000,      /* for a look where new connections lead: less than between two */
    PG_RESOLVE_MS = 1000,    /* for looking a host's name up, before its last address is tried */
    PG_HOSTS_MAX = 16,       /* of one url; with more, libpq goes through them */
    PG_ADDRESSES_MAX = 8,    /* of one name */
    PG_HOST_BYTES = 256,
    PG_ADDRESS_BYTES = 64,
    PG_PORT_BYTES = 8,
    /* A firewall may forget a connection that says nothing for some minutes, and then swallows what
     * is sent on it. */
    PG_KEEPALIVE_IDLE_S = 30,
    PG_KEEPALIVE_INTERVAL_S = 5,
    PG_KEEPALIVE_COUNT = 3,
    PG_KEEPALIVE_MS = 1000 * (PG_KEEPALIVE_IDLE_S + PG_KEEPALIVE_INTERVAL_S * PG_KEEPALIVE_COUNT),
    PG_SILENT_MAX = 16,
    PG_SILENT_MS = 60000, /* a host that did not answer is tried after the others for so long */
    /* How long ENTRIES waits for an unreachable database: it must fail before the call that reads
     * reaches its deadline. */
    PG_UNREACHABLE_MS = 1000,
    PG_TICK_MS = 50,
    PG_SLACK_MS =
        1000, /* an answer this much later than statement_timeout: the connection is dead */
    /* Time limit for writing mapped tables: below the second after which hang.c gives up. */
    PG_TABLES_LIMIT_MS = 800,
    PG_CONNECTIONS_MAX = 64,
    PG_SAVE_LOCK_MS = 400,     /* for locked rows, before a save goes around them */
    PG_SAVE_PLANS = STORE_OPS, /* a save with anything planned: another statement … */
    PG_SAVE_AROUND,            /* … and so is one that waits for no locked row */
    PG_SAVE_OWN,               /* a save of partitions known to be ours: see ops/held.c */
    PG_SAVE_ONE,               /* such a save of one stored row without plans */
    PG_SAVE_ONE_PUTS,          /* as PG_SAVE_ONE, for a row whose section only puts entries */
    PG_SECTIONS_LIMIT,         /* raises the statement timeout for a save with many entries */
    PG_SECTIONS_OPEN,          /* before the rows of other saves with sections: ops/sections.c */
    PG_SECTIONS,               /* applies the sections, after the rows */
    PG_INDEX_OPEN,             /* before rows with index_changed: ops/index_sets.c */
    PG_INDEX,                  /* applies their sets, after the rows */
    PG_CHECK_HISTORY,          /* checks the server, and finds gaps: ops/left_out.h */
    PG_SAVE_RESCUE,            /* a save with `rescue` */
    PG_BY_PLACE,               /* before the next two */
    PG_TRANSACT_OWN,           /* a TRANSACT as one UPDATE: see ops/transact.c */
    PG_TRANSACT_ACROSS,        /* the same with rows of other nodes */
    PG_BEFORE_PURGE,           /* waits for rescues */
    PG_FORGET,                 /* an eviction that forgets the name */
    PG_BY_KEY,                 /* before a load or a plain save: see ops/ops.c */
    PG_TABLES_OPEN,            /* the first statement of a save that has rows for tables */
    PG_TABLES_LIMIT,           /* before PG_TABLES, or TABLES_WRITE: see ops/tables_out.c */
    PG_TABLES,                 /* writes the tables, after the rows of such a save */
    PG_ENTRY_KEYS,             /* after PG_TABLES or TABLES_WRITE */
    PG_CONFLICTS,              /* after PG_TABLES: counts the rows that became conflicts */
    PG_BEHIND_REASONS,         /* after a load or a write of kinds with a map */
    PG_ROOM,                   /* the question of room.c and extra.c */
    PG_OPS,
    PG_SETTINGS = PG_OPS, /* the statement before each other one, see pg_settings … */
    PG_SETTINGS_SAVE,     /* … and before a save */
    PG_STATEMENTS,
    PG_ISOLATION = PG_STATEMENTS,   /* PG_READ_COMMITTED, which is never prepared */
    PG_SETTINGS_SHARED,             /* for pg_task.shares; never prepared either */
    PG_TIME_LEFT,                   /* never prepared; see pg_share_time_left */
    PG_REQUEST_STATEMENTS_MAX = 13, /* of one request, besides its level and settings */
    PG_TEXT_BYTES = 256,
    PG_SAID_MAX = 4,        /* lines that are counted at a time … */
    PG_SAID_MS = 10000,     /* … and how often the log has one of them: see pg_log_rarely */
    PG_TIMELINE_SHIFT = 40, /* where an epoch has the timeline of its server */
    PG_SETTINGS_BYTES = 1024,
    PG_QUESTIONS_BYTES = 2048, /* all that a connection asks for before it is used */
};

/* A message to the server that has a result. */
struct pg_step {
    uint8_t statement;
    bool prepares; /* else it executes */
};

/* A request on its way: request->impl, from submit to done. */
struct pg_task {
    uint64_t submitted_ms, sent_ms;
    uint32_t extra_ms; /* see pg_sections_extra_ms */
    uint32_t grace_ms; /* extra_ms of this request and of those ahead of it on the connection */
    /* The results of this attempt in their order; those from `at` on are still to come. */
    struct pg_step steps[3 + 3 * PG_REQUEST_STATEMENTS_MAX];
    unsigned steps_n, at;
    bool around;    /* a save that has met a locked row: the next attempt goes around it */
    bool blocked;   /* this attempt has met one */
    bool tried_one; /* PG_SAVE_ONE, or a TRANSACT as one UPDATE, has declined */
    bool fences;    /* PG_SAVE_OWN has declined, or rows are left out: lock the partitions */
    bool suspects;  /* troupe.save_rows has met a row that may have a gap: ops/left_out.h */
    bool declined;  /* by this attempt */
    bool left_out;  /* this attempt has failed for rows that the next one leaves out */
    bool refused;   /* the server has said that it changed nothing */
    bool timed_out; /* this attempt's time ran out while tables were written */
    bool note_only; /* after such an attempt: entities are only noted as behind */
    bool shares;    /* this attempt is on the lease connection, and is not about the lease */
    bool sent;
    uint64_t turns; /* see struct pg_restored; as of when it was sent */
};

struct pg_server {
    uint64_t number; /* of those that this store has met, from 1 on; 0: none yet */
    uint64_t system, timeline;
};

/* What the answers about the lease have told, so that a database which has gone back to an earlier
 * state is noticed; see restored.c. */
struct pg_restored {
    uint64_t turns;                      /* how often that was noticed */
    bool told;                           /* the cluster's numbers, which may be 0 … */
    uint64_t floor, incarnation;         /* … are these */
    char name[STORE_NAME_BYTES_MAX + 1]; /* whose lease it was … */
    uint64_t generation, renew_seq;      /* … and what its row said */
    uint64_t tables; /* which ones these are: restored ones are others; 0: not told */
};

/* See ops/held.c. */
struct pg_held {
    struct pg_held *next; /* the first is of this node's run, the rest of other nodes' runs */
    char name[STORE_NAME_BYTES_MAX + 1];
    uint64_t generation, takeovers; /* takeovers 0: nothing is known */
    /* The session that has kept the run's lock from the last save; "": none. */
    char lock_holder[PG_TEXT_BYTES];
    bool runs_locked;  /* a session has kept a run's lock from the last TRANSACT */
    uint64_t epochs[]; /* by partition; 0: not known to be ours */
};

/* See hang.c. */
struct pg_hang {
    uint64_t written_ms, read_ms; /* the latest write, and request, that was answered: when sent */
    uint64_t slow_ms;             /* the longest that a save or load has taken … */
    uint64_t slow_until_ms;       /* … and until when that counts */
};

/* A connection limit of the role, the database or the server. */
struct pg_limit {
    int64_t allowed, used; /* allowed -1: no limit, or not known */
};

/* See room.c. */
struct pg_room {
    struct store_request question; /* sent as PG_ROOM */
    struct arena arena;            /* of the question, which allocates nothing */
    struct pg_limit tightest;
    int64_t server_used;
    uint64_t ask_ms; /* the time for the next question */
    unsigned kept_n; /* how many of store-connections may be open */
    bool asking;
    bool has_async_standbys_only;
};

/* See extra.c. */
struct pg_extra {
    struct store_request question; /* sent as PG_ROOM; succeeds if the server has room */
    struct arena arena;            /* of the question, which allocates nothing */
    uint64_t wanted_until_ms;
    uint64_t ask_ms; /* the earliest time for the next question */
    bool asking;
    bool counted; /* the connection was open when the question was asked */
    bool has_room;
};

/* A line that the log has had lately: when it comes again, it is only counted. */
struct pg_said {
    char text[PG_TEXT_BYTES * 2]; /* "": none */
    uint64_t since_ms;
    unsigned more; /* how often it would have come since */
};

/* As libpq takes them; "": it decides. */
struct pg_host {
    char name[PG_HOST_BYTES], address[PG_ADDRESS_BYTES], port[PG_PORT_BYTES];
};

/* A URL that has been checked, and adapted to the installed libpq. */
struct pg_url {
    char *text;
    bool random; /* load_balance_hosts=random */
    bool pooled; /* pgbouncer=true */
};

struct pg_hosts {
    struct pg_host all[PG_HOSTS_MAX];
    unsigned n;          /* at least 1 */
    uint32_t timeout_ms; /* for connecting to one address */
    bool random;         /* so are their addresses to be tried */
    bool keepalives_set; /* by whoever runs the node: ours do not count */
};

/* A host or an address that did not answer. */
struct pg_silent {
    char name[PG_HOST_BYTES]; /* "": none */
    uint64_t since_ms;
};

/* An attempt to connect, which goes through hosts and their addresses: see dial.c. */
struct pg_dial {
    struct pg_hosts hosts;
    unsigned host_at, address_at; /* the one that is being tried */
    bool met_full;                /* a server has refused this attempt for a connection limit */
    bool found;                   /* the addresses below are those of the host */
    /* A name, and its addresses when it was last looked up. */
    char name[PG_HOST_BYTES], addresses[PG_ADDRESSES_MAX][PG_ADDRESS_BYTES];
    unsigned addresses_n;
    char why[PG_TEXT_BYTES]; /* the errors of the attempts before */
};

enum pg_conn_state { PG_DOWN, PG_RESOLVING, PG_CONNECTING, PG_SETTING_UP, PG_READY };

struct pg_store;

struct pg_conn {
    struct pg_store *store;
    enum pg_conn_state state;
    PGconn *pg;
    uv_poll_t *poll; /* on the heap: closing takes a turn of the loop, and by then there may be
                        another one */
    int fd, events;
    uv_getaddrinfo_t resolve;
    bool resolving; /* also when the lookup was given up, until the resolver answers */
    struct pg_dial dial;
    uint64_t retry_ms, started_ms; /* started_ms: to connect to one address */
    uint64_t server; /* the number of the one it leads to; 0: not known, or not asked … */
    uint64_t system; /* … and its system's identifier */
    unsigned failures;
    bool found_full;   /* the last attempt was refused for a connection limit */
    bool takes_writes; /* the server, when the connection was made */
    bool prepared[PG_STATEMENTS];
    bool unreplicated;            /* a commit was confirmed by the primary alone */
    char farewell[PG_TEXT_BYTES]; /* the last words of the server: why it ends the connection; "" */
    const char *leaving; /* why: takes no more requests, and is closed once those it has are done */
    struct store_request *head, **tail; /* under way, oldest first */
    unsigned in_flight;
};

struct pg_store {
    struct store base;
    uv_loop_t *loop;
    uv_timer_t tick;
    struct pg_url url;
    char *cluster;
    char settings[PG_SETTINGS_BYTES], settings_save[PG_SETTINGS_BYTES];
    uint32_t partitions, timeout_ms;
    uint32_t tables_limit_ms; /* PG_TABLES_LIMIT_MS, unless a test raises it */
    uint32_t lease_ttl_ms;    /* as the last request for the lease says */
    bool prepare;
    bool timeline_none;      /* servers are not asked who they are */
    bool upgrades;           /* see store_options */
    bool create_never;       /* a cluster that is not there is an error */
    bool narrow;             /* the database's encoding does not have all characters */
    struct pg_server server; /* the latest */
    struct pg_restored restored;
    struct pg_hang hang;
    struct pg_held *held;
    struct {
        bool no_fsync, no_pages;
        char unlogged[PG_TEXT_BYTES]; /* the tables; "": none */
        long limit;
    } advised; /* the last findings of advice.c */
    struct pg_silent silent[PG_SILENT_MAX];
    uint64_t ask_lease_ms; /* where its connection leads to is not looked at again before */
    void (*log)(void *data, enum store_log_level level, const char *message);
    void *log_data;
    struct pg_said said[PG_SAID_MAX];
    struct pg_conn *conns; /* the first one is the lease's */
    unsigned conns_n;
    unsigned steady_n; /* connections that stay open; the extra one may follow them */
    struct pg_extra extra;
    struct pg_room room;
    bool shares_lease;                             /* see share.c */
    uint64_t reading_until_ms;                     /* until then, more loads are expected */
    struct pg_conn scout;                          /* see redial.c; it carries no requests */
    uint64_t scout_until_ms;                       /* 0: there is none */
    bool scout_arrived;                            /* at one of the hosts */
    struct store_request *waiting, **waiting_tail; /* for a connection of the pool */
    struct store_request *lease, **lease_tail;     /* for the lease's */
    struct arena params;                           /* of the statement that is being sent */
    char last_error[PG_TEXT_BYTES];                /* why there is no connection */
    struct store_request *rejected; /* wrong from the start: answered with the next tick */
    uv_work_t migrate;
    bool migrating, migrated; /* whether there is a schema is being looked at; was found */
    uint64_t migrate_ms;      /* look again then */
    int migrate_rc;           /* these two: the worker's until it is done */
    char migrate_error[STORE_ERRMSG_BYTES];
    unsigned outstanding;
    bool closing, tick_closed;
    void (*closed)(void *data);
    void *closed_data;
};

/* SQL: who that is, of a row of pg_stat_activity; what the role may not see is left out. */
#define PG_BACKEND_TEXT(a)                                                                         \
    "concat_ws(', ', 'pid ' || " a ".pid, 'application ' || nullif(" a                             \
    ".application_name, ''), " a                                                                   \
    ".state, 'for ' || floor(extract(epoch FROM clock_timestamp() - " a ".xact_start)) || ' s')"

/* SQL: the first statement of each transaction that is not begun with its level. What we do relies
 * on seeing what was committed while we waited for a lock, and the database's or the role's default
 * may be another level. It holds for its transaction alone (unlike default_transaction_isolation),
 * be that one of several statements without BEGIN, where SET TRANSACTION would cause a warning.
 * Only the level: whether writes are allowed is for the database to say. */
#define PG_READ_COMMITTED "SET transaction_isolation = 'read committed'"

/* SQL: a column that sets it, where the server knows it: since PostgreSQL 17. */
#define PG_NO_TRANSACTION_TIMEOUT                                                                  \
    "CASE WHEN pg_catalog.current_setting('server_version_num')::int >= 170000"                    \
    " THEN pg_catalog.set_config('transaction_timeout', '0', true) END"

/* SQL: what a transaction of an operator's command relies on, who waits as long as it takes. */
#define PG_PATIENT_SETTINGS                                                                        \
    "SELECT " PG_NO_TRANSACTION_TIMEOUT "; SET LOCAL idle_in_transaction_session_timeout = 0;"     \
    "SET LOCAL search_path = pg_catalog; SET LOCAL client_min_messages = warning;"                 \
    "SET LOCAL client_encoding = 'UTF8'; SET LOCAL synchronous_commit = on;"                       \
    "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0"

/* ---- ops/ops.c, and the operations that it lists ---- */
struct pg_op {
    const char *name; /* of the prepared statement */
    const char *sql;
    void (*params)(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
    /* 0, or store__fail. NULL: the result says nothing. */
    int (*result)(const struct pg_store *s, struct store_request *r, const PGresult *result);
};

/* Implements pg_op.params for a statement without parameters. */
static inline void pg_no_params(const struct pg_store *s, const struct store_request *r,
                                struct pg_params *p)
{
}

/* By an enum store_op, or what pg_statements says. */
const struct pg_op *pg_op(unsigned statement);
/* Says with which statements the request is sent, in one transaction: nearly always with that of
 * its operation alone. Returns how many they are. */
unsigned pg_statements(const struct pg_store *s, const struct store_request *r,
                       unsigned statements[PG_REQUEST_STATEMENTS_MAX]);
/* Memory for what a write answers; 0, or store__fail. */
int pg_op_reserve(struct store_request *r);
/* Sets the request's error from what the server's answer means, its SQLSTATE (or NULL) and text. */
void pg_op_fail(struct store_request *r, const struct pg_verdict *v, const char *sqlstate,
                const char *text, const char *role);

/* Sets the request's error: the row with that key makes no sense. */
int pg_op_fail_row(struct store_request *r, const char *table, const char *key);
/* Which columns of a result make up a node's row. */
struct pg_node_columns {
    int name, generation, incarnation, addr, proof, gossip, renew_seq, ttl_ms, state, expired,
        age_ms, outage_ms, draining;
};
/* In the request's arena; 0, or store__fail. */
int pg_read_node(struct store_request *r, const PGresult *result, int row,
                 const struct pg_node_columns *at, struct store_node *n);

void pg_register_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p);
int pg_register_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_renew_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_renew_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_leave_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_leave_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_waits_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_waits_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_forget_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
void pg_evict_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_evict_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_drain_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_drain_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
/* Returns NULL if the statement does not concern the record of kinds. */
const struct pg_op *pg_kinds_op(unsigned statement);
void pg_claim_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_claim_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_transfer_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p);
int pg_transfer_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_hold_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_hold_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_history_params(const struct pg_store *s, const struct store_request *r,
                       struct pg_params *p);
int pg_history_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_owners_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_owners_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_load_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_load_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_recent_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_recent_result(const struct pg_store *s, struct store_request *r, const PGresult *result);

/* ---- ops/save.c, ops/save_sql.c ---- */
/* As pg_statements. */
unsigned pg_save_statements(const struct pg_store *s, const struct store_request *r,
                            unsigned statements[PG_REQUEST_STATEMENTS_MAX]);
/* As pg_op; NULL: the statement is none of these. */
const struct pg_op *pg_save_op(unsigned statement);
void pg_save_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_save_result(const struct pg_store *s, struct store_request *r, const PGresult *result);

/* As pg_save_params or pg_save_plans_params, with whether to wait for the run's lock behind. */
void pg_save_fenced_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p);
int pg_save_fenced_result(const struct pg_store *s, struct store_request *r,
                          const PGresult *result);
/* Adds the arrays of troupe.save_rows from p_stored to p_parked. */
void pg_save_rows_params(const struct store_save *save, struct pg_params *p);
/* Returns whether the next attempt of a SAVE writes its rows by INSERT ... ON CONFLICT. */
bool pg_save_upserts(const struct pg_store *s, const struct store_request *r);
/* The arrays of troupe.save_rows from p_pids to p_dedups. */
void pg_add_rows(const struct store_save *save, struct pg_params *p);
/* The first five arguments of troupe.save_own. */
void pg_add_own_fence(const struct pg_store *s, const struct store_save *save, struct pg_params *p);
void pg_save_own_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p);
int pg_save_own_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_save_one_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p);
int pg_save_one_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_save_rescue_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p);

/* ---- ops/held.c ---- */
/* Returns NULL if out of memory. */
struct pg_held *pg_held_new(uint32_t partitions);
void pg_held_free(struct pg_held *held);
/* Whether all rows are of partitions that the run had, at their epochs, at held->takeovers. */
bool pg_held_covers(const struct pg_store *s, const struct store_save *save);
/* Notes the partitions that were not fenced. takeovers: of the same moment; 0: the run is over. */
void pg_held_learn(const struct pg_store *s, const struct store_save *save, uint64_t takeovers);
/* Returns the takeovers at which the run had the row's partition at the row's epoch, or 0. */
uint64_t pg_held_takeovers(const struct pg_store *s, const struct store_run *run,
                           const struct store_row *row);
/* Works like pg_held_learn, for a row that this node has written for another node. */
void pg_held_learn_other(const struct pg_store *s, const struct store_run *run,
                         const struct store_row *row, uint64_t takeovers);

/* ---- send.c ---- */
/* Makes the parameters of the request's statements, and plans its steps. Returns 0, or store__fail.
 */
int pg_send_plan(struct pg_conn *c, struct store_request *r,
                 struct pg_params params[PG_REQUEST_STATEMENTS_MAX]);
/* Gives the steps to libpq. False: the connection is broken. */
bool pg_send_steps(struct pg_conn *c, const struct pg_task *t, const struct pg_params *params);
/* Forgets what the server has not prepared, as an error at the task's present step shows. */
void pg_send_failed(struct pg_conn *c, const struct pg_task *t, const char *sqlstate);

/* ---- ops/wakes.c ---- */
/* Whether any row has plans, or had some. */
bool pg_save_has_plans(const struct store_save *save);
/* As pg_save_params, with plans and wakes behind. */
void pg_save_plans_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p);
void pg_wakes_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_wakes_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_planned_params(const struct pg_store *s, const struct store_request *r,
                       struct pg_params *p);
int pg_planned_result(const struct pg_store *s, struct store_request *r, const PGresult *result);

/* ---- ops/blames.c ---- */
/* Five parameters: why, version, kind, id, pid; of NULL, empty ones. */
void pg_add_death(const struct pg_store *s, struct pg_params *p, const struct store_death *death);
/* A row of a load that says what is held against keys[at]; 0, or store__fail. */
int pg_load_blame(struct store_request *r, const PGresult *result, int row, size_t at);
void pg_blames_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_blames_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_release_params(const struct pg_store *s, const struct store_request *r,
                       struct pg_params *p);
int pg_release_result(const struct pg_store *s, struct store_request *r, const PGresult *result);

/* ---- ops/inventory.c ---- */
void pg_list_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_list_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_before_purge_params(const struct pg_store *s, const struct store_request *r,
                            struct pg_params *p);
void pg_purge_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_purge_result(const struct pg_store *s, struct store_request *r, const PGresult *result);
void pg_sweep_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p);
int pg_sweep_result(const struct pg_store *s, struct store_request *r, const PGresult *result);

/* ---- conn.c ---- */
/* The value of pg_conn.leaving for a connection that is closed to make room. */
extern const char PG_GIVEN_BACK[];
void pg_conn_init(struct pg_conn *c, struct pg_store *s);
/* Begins to connect if it is time to. */
void pg_conn_tick(struct pg_conn *c, uint64_t now_ms);
bool pg_conn_can_take(const struct pg_conn *c);
/* Sends a request; it is the connection's until pg_done. */
void pg_conn_send(struct pg_conn *c, struct store_request *r);
/* Gives up the connection; requests under way fail as it must be. */
void pg_conn_break(struct pg_conn *c, const char *why);
/* Closes what there is of it, to libpq and to the loop. */
void pg_conn_drop(struct pg_conn *c);
/* Hands the session of an idle connection to one that is not ready. `from` is down afterwards. */
void pg_conn_move(struct pg_conn *to, struct pg_conn *from);
/* libpq has begun to connect. */
void pg_conn_begun(struct pg_conn *c);
bool pg_conn_is_lease(const struct pg_conn *c);
bool pg_conn_is_closed(const struct pg_conn *c);
/* How long a request is worth waiting for, of most_ms at most. */
uint32_t pg_lockwait_ms(const struct store_request *r, uint32_t most_ms);

/* ---- settings.c ---- */
/* The statement that goes before every other one, in the same transaction: our limits and what we
 * rely on. Nothing is set for the session: behind a pooler in transaction mode that would be some
 * other client's session, too, and the next transaction's is another. */
void pg_settings(const struct pg_store *s, uint32_t lock_ms, char sql[PG_SETTINGS_BYTES]);
/* Works like pg_settings, with the short limits of a request on the lease connection. */
void pg_settings_shared(const struct pg_store *s, const struct pg_task *t,
                        char sql[PG_SETTINGS_BYTES]);

/* ---- server.c ---- */
/* Whether servers are asked who they are. */
bool pg_server_is_asked(const struct pg_store *s);
/* The first statement of a connection, and what pg_settings asks for besides, each time. */
const char *pg_server_question(const struct pg_store *s);
const char *pg_server_columns(const struct pg_store *s);
/* The connection's server has answered the question, or with the settings. NULL: it may be used;
 * all connections that lead to earlier ones are closed. Otherwise why it may not; the caller breaks
 * it. */
const char *pg_server_met(struct pg_conn *c, const PGresult *result);
const char *pg_server_told(struct pg_conn *c, const PGresult *result);
/* It has refused to. NULL: for a reason that may pass; else what to do about it. */
const char *pg_server_hidden(const struct pg_conn *c, const char *sqlstate);
/* The connection's server has executed the request. */
void pg_server_stamp(const struct pg_conn *c, struct store_request *r);

/* ---- restored.c ---- */
/* What a registration or a renewal tells of the last one: two parameters, or three. */
void pg_restored_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p);
/* An answer about the lease: has the database gone back? */
void pg_restored_told(struct pg_conn *c, struct store_request *r, const PGresult *result);
/* 0, or store__fail: it was executed on tables that are not those of the last renewal. */
int pg_restored_check(const struct pg_store *s, struct store_request *r, uint64_t tables);
/* A registration was refused because tables or functions are missing. If this node has been in the
 * cluster, they are being restored, and it is no reason to give up. */
void pg_restored_missing(const struct pg_store *s, struct store_request *r);

/* ---- advice.c ---- */
enum { PG_LIMITS = 3 };
/* SQL: columns with the connection limits of the role, the database and the server; -1 is none. A
 * superuser has no limit of its own. reserved_connections exists since PostgreSQL 16. */
#define PG_CONNECTION_LIMITS                                                                       \
    "(SELECT CASE WHEN r.rolsuper THEN -1 ELSE r.rolconnlimit END"                                 \
    " FROM pg_catalog.pg_roles r WHERE r.rolname = session_user),"                                 \
    " (SELECT d.datconnlimit FROM pg_catalog.pg_database d"                                        \
    " WHERE d.datname = pg_catalog.current_database()),"                                           \
    " pg_catalog.current_setting('max_connections')::int"                                          \
    " - pg_catalog.current_setting('superuser_reserved_connections')::int"                         \
    " - coalesce(pg_catalog.current_setting('reserved_connections', true)::int, 0)"
/* SQL: a query for the connections that count against each of those limits. */
#define PG_CONNECTIONS_USED                                                                        \
    "SELECT count(*) FILTER (WHERE usename = session_user),"                                       \
    " count(*) FILTER (WHERE datname = pg_catalog.current_database()), count(*)"                   \
    " FROM pg_catalog.pg_stat_activity WHERE datname IS NOT NULL AND usename IS NOT NULL"
extern const char PG_ADVICE_QUESTION[];
/* Whether that is the answer to it. */
bool pg_advice_is(const PGresult *result);
void pg_advice_told(struct pg_store *s, const PGresult *result);

/* ---- room.c ---- */
extern const struct pg_op PG_ROOM_OP;
/* Returns whether the connection is down and has to stay so, to leave room for others. */
bool pg_room_withholds(const struct pg_conn *c);
/* Brings the next question forward, because the room has probably changed. */
void pg_room_ask_soon(struct pg_store *s);
void pg_room_tick(struct pg_store *s, uint64_t now_ms);
/* Implements store_room. */
void pg_room_tell(const struct store *base, struct store_room *out);

/* ---- share.c ---- */
/* Notes that one of store-connections could not be opened. */
void pg_share_refused(struct pg_store *s, const char *why);
/* Notes that a connection is ready. */
void pg_share_arrived(struct pg_store *s);
/* Returns whether the lease connection can take a request that is not about the lease. */
bool pg_share_is_idle(const struct pg_store *s);
/* Returns the time limit of a statement that usually has `ms`. */
uint32_t pg_share_limit_ms(const struct pg_store *s, const struct pg_task *t, uint32_t ms);
/* Writes a statement that lowers the next one's time limit to what is left of the request's. */
void pg_share_time_left(const struct pg_store *s, char sql[PG_SETTINGS_BYTES]);
/* Returns whether n statements with these parameters are small enough for the lease connection. */
bool pg_share_fits(const struct pg_store *s, const struct pg_params *params, unsigned n);
/* Returns the connection that the lease is about to take over, or NULL. It gets no new requests. */
struct pg_conn *pg_share_donor(const struct pg_store *s);
void pg_share_tick(struct pg_store *s);

/* ---- extra.c ---- */
/* Returns whether the limits leave room for the extra connection. */
bool pg_extra_fits(const struct pg_store *s, const struct pg_limit limits[PG_LIMITS]);
bool pg_extra_is(const struct pg_conn *c);
/* Notes that a read has used the extra connection, or would have. */
void pg_extra_note_need(struct pg_store *s);
/* Gives the connection back if it is open, and delays the next attempt. */
void pg_extra_pause(struct pg_store *s);
void pg_extra_tick(struct pg_store *s, uint64_t now_ms);

/* ---- hang.c ---- */
/* The server has answered the request. */
void pg_hang_answered(struct pg_store *s, const struct store_request *r);
/* The connection does not answer, and others do. */
bool pg_hang_is_sure(struct pg_conn *c, uint64_t now_ms);
/* How busy it is, for the choice of one: more so if its oldest request is away for long. */
unsigned pg_hang_load(const struct pg_conn *c, uint64_t now_ms);

/* ---- redial.c ---- */
/* store_redial. */
void pg_redial(struct store *base);
void pg_redial_tick(struct pg_store *s, uint64_t now_ms);
bool pg_redial_is_scout(const struct pg_conn *c);
/* The connection could be used. True: it was the scout, which looks at the next host, or is closed.
 */
bool pg_redial_arrived(struct pg_conn *c);

/* ---- hosts.c ---- */
/* Never fails: if they make no sense, there is one that leaves it all to libpq. */
void pg_hosts_read(struct pg_hosts *hosts, const struct pg_url *url);
/* The host's name in errors. */
const char *pg_host_name(const struct pg_host *h);
/* Whether the host has a name that leads to addresses. */
bool pg_host_is_looked_up(const struct pg_host *h);
/* A host, or an address, has not answered. */
void pg_silent_note(struct pg_store *s, const char *name);
/* Whether that was lately, and not before since_ms. */
bool pg_silent_since(struct pg_store *s, const char *name, uint64_t since_ms);
void pg_hosts_put_silent_last(struct pg_store *s, struct pg_hosts *hosts);

/* ---- dial.c ---- */
/* Begins with the first host. */
void pg_dial(struct pg_conn *c);
/* The connection that is being made is of no use: tries the next address or host. After the last
 * one the connection is broken, for all these reasons. */
void pg_dial_next(struct pg_conn *c, const char *why);
/* The server that the connection leads to does not answer: others are tried first. */
void pg_dial_note_silent(struct pg_conn *c);
/* The connection that is being made gets no answer: as pg_dial_next. */
void pg_dial_give_up(struct pg_conn *c, const char *why);
/* Another connection was made more quickly: so can this one. */
void pg_dial_follow(struct pg_conn *c, const struct pg_conn *other);
/* Whether another one could be tried. */
bool pg_dial_has_more(const struct pg_conn *c);
/* Returns whether every connection has failed to reconnect, and none has reached a server since. */
bool pg_dial_is_unreachable(const struct pg_store *s);
void pg_dial_tick(struct pg_conn *c, uint64_t now_ms);

/* ---- url.c ---- */
/* Returns 0, and the caller frees url->text; or TROUPE_EINVAL, and errmsg says what is wrong,
 * without anything that could be part of the password. */
int pg_url_read(struct pg_url *url, const char *given, char errmsg[STORE_ERRMSG_BYTES]);

/* ---- url_adapt.c ---- */
/* Returns what follows the question mark, or NULL. */
const char *pg_url_query(const char *url);
/* Applies the parameters that are not for libpq. Returns false without memory. */
bool pg_url_adapt(struct pg_url *url, const char *given);
/* Gives sslrootcert=system the meaning that it has in libpq 16. options: of url->text. Returns what
 * is wrong, or NULL. */
const char *pg_url_resolve_system_ca(struct pg_url *url, const PQconninfoOption *options);

/* ---- connect_now.c ---- */
/* Connects while the caller waits, for what operators do; else *pg is NULL. */
int pg_connect_now(PGconn **pg, const char *url, const char *application,
                   char errmsg[STORE_ERRMSG_BYTES]);

/* ---- migrate.c ---- */
/* Makes the schema where there is none of ours, leaves any other alone. TROUPE_EVERSION: that is
 * older than this program needs. */
int store_postgres_migrate_if_empty(const char *url, void (*report)(void *data, const char *line),
                                    void *data, char errmsg[STORE_ERRMSG_BYTES]);
/* Upgrades an existing, older schema, and leaves a missing or newer one alone. */
int store_postgres_migrate_if_older(const char *url, void (*report)(void *data, const char *line),
                                    void *data, char errmsg[STORE_ERRMSG_BYTES]);
/* Returns TROUPE_EVERSION unless the schema has exactly this program's version. With may_create, an
 * empty database gets the schema first. */
int store_postgres_require_schema(const char *url, bool may_create,
                                  char errmsg[STORE_ERRMSG_BYTES]);

/* ---- log.c ---- */
uint64_t pg_now_ms(const struct pg_store *s);
void pg_log(struct pg_store *s, enum store_log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A warning that may come again and again: the log has it at once, and each PG_SAID_MS how often it
 * came since. On the loop's thread only. */
void pg_log_rarely(struct pg_store *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void pg_log_tick(struct pg_store *s, uint64_t now_ms);

/* ---- postgres.c ---- */
/* Returns whether the request is one that the lease connection exists for. */
bool pg_is_of_lease(const struct store_request *r);
/* The request is finished, with error set. */
void pg_done(struct pg_store *s, struct store_request *r);
/* Back to where it waits for a connection: it was not sent, or may be sent again. */
void pg_requeue(struct pg_store *s, struct store_request *r);
/* A connection can take more, or has closed. */
void pg_dispatch(struct pg_store *s);

#endif
