/* The effects of the combined workload, and what it counts. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_STATS_H
#define TROUPE_TOOLS_SIM_COMBINED_STATS_H

#include <stdbool.h>
#include <stdint.h>

/* Effects are drawn and applied in this order. The worker protocol requires `also` first. */
enum effect_id {
    EFFECT_ALSO,
    EFFECT_STATE,
    EFFECT_READ,
    EFFECT_ENTRIES,
    EFFECT_ASK,
    EFFECT_SEND,
    EFFECT_NEXT_SEND, /* to the recipient of EFFECT_SEND */
    EFFECT_RELAY,     /* a send that fills half a backlog */
    EFFECT_CAST,
    EFFECT_NUDGE, /* casts an order that changes nothing to a deleted member */
    EFFECT_REMINDER,
    EFFECT_TASK,
    EFFECT_EVENT,
    EFFECT_SHOW,  /* sets the view, and publishes to the member's own topic */
    EFFECT_ROLES, /* replaces the guests' roles and the parent */
    EFFECT_DELETE,
    EFFECTS,
};

struct combined_stats {
    uint64_t committed[EFFECTS]; /* orders with that effect that have reached the store */
    uint64_t delivered[EFFECTS]; /* orders that the effect has caused, likewise */
    uint64_t listed;             /* committed calls of clients' transactions */
    uint64_t transaction_asks;   /* committed parts of transactions that have asked */
    uint64_t refusals;           /* received by clients */
    uint64_t mixed_callers;      /* calls that followed another caller's call in one invocation */
    uint64_t single_runs;        /* calls behind another one that had to run only once */
    uint64_t ordered_sends;      /* stored sends that had a predecessor to compare with */
    uint64_t plans_in_entries;   /* checked rows whose plans were entries */
    uint64_t full_backlogs;      /* refusals for a full backlog that clients have received */
    uint64_t repeated_keys;      /* keys that were compared with that of an earlier run */
    uint64_t lost_steps;         /* confirmed steps that a failover took from the store */
    uint64_t cut_transactions;   /* committed during a lasting cut */
    uint64_t stepped_aside;      /* transactions that have waited for loads without their locks */
    uint64_t healthy_tasks, dead_tasks;  /* attempts that leases.c has followed to their end */
    uint64_t own_roles, inherited_roles; /* calls of guests that have run with such a role */
    uint64_t denied_calls, denied_watches;
    uint64_t relayed_calls, denied_relayed;     /* the calls that a member has made for a guest */
    uint64_t deliveries;                        /* of views and events to guests */
    uint64_t revocations;                       /* completed checks of revocation.c */
    uint64_t pages, live_pages;                 /* of queries */
    uint64_t current_pages;                     /* checks that a live page is current */
    uint64_t backfills;                         /* an index with rows has become ready */
    uint64_t placeholders;                      /* in checked rows */
    uint64_t history_records, history_volatile; /* checks of records */
    uint64_t history_expiries;                  /* runs in which all records have expired */
};

/* Returns the name of an effect. */
const char *combined_effect_name(enum effect_id effect);
/* Returns whether the effect causes another order that the store shows. */
bool combined_effect_causes_call(enum effect_id effect);

#endif
