/* Safety checks that can be taken away, one at a time, to see that the simulator notices. The
 * product is not touched: what a store without that check would do is done at the store's edge
 * (disk.c, store.c, keeper.c), what a careless driver would do in the driver
 * (nodes.c), what a node without it would make of a message at the wire (wire.c), and the
 * rest where functions of the runtime call each other (product.c). Those of the trail are in
 * trail.c. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_MUTANTS_H
#define TROUPE_TOOLS_SIM_MUTANTS_MUTANTS_H

enum mutant {
    MUTANT_NONE,
    MUTANT_NO_FENCE,        /* saves are applied whoever owns the partition */
    MUTANT_KEY_SHARE,       /* the fence is checked, but does not hold a claim up till the commit */
    MUTANT_ONE_SNAPSHOT,    /* rows are loaded in the snapshot in which the claim began to wait */
    MUTANT_STORE_CLOCK,     /* who is expired by the store's clock is evicted without having been
                               watched */
    MUTANT_DEADLINE_BEFORE, /* the lease's deadline is checked before the handler only */
    MUTANT_PROMISE,         /* a long lease of one that was alone is not respected */
    MUTANT_NO_RECHECK,      /* a failover of the store is not noticed */
    MUTANT_EPOCH,           /* epochs and generations that it has lost are handed out again */
    MUTANT_OUTCOME_FAILED,  /* an unknown outcome is taken for a failure */
    MUTANT_LATE_LOAD, /* what was being loaded when its partition was lost is believed later */
    MUTANT_TRANSFER_FAILED, /* a handover of unknown outcome is taken for one that has failed */
    MUTANT_FORWARD_AGAIN,   /* a forwarded call that may have been executed, and has no request id,
                               is sent again */
    MUTANT_NO_DEDUP,        /* request ids are not remembered */
    MUTANT_LETTERS_UNGATED, /* what entities send each other does not wait for their commits */
    MUTANT_CAST_AGAIN,      /* a forwarded message that may have been run is sent again */
    MUTANT_TIMERS_STAY,     /* timers do not move along with their entities */
    MUTANT_BATCH_UNGATED,   /* answers to one of several calls do not wait for commits */
    MUTANT_READ_UNGATED,    /* nor do answers to reads */
    MUTANT_STOP_UNSAVED,    /* who stops by itself is not saved first */
    MUTANT_EVICT_UNSAVED,   /* nor is who has to go for want of memory */
    MUTANT_OLD_RENEWAL,     /* a renewal from before the clocks jumped counts, and so does a map in
                               which the run that reads it is dead */
    MUTANT_NO_JUMP,         /* that the clocks have jumped is not seen */
    MUTANT_DEPOSED,         /* what a deposed server answers is believed */
    MUTANT_NO_WINDOW,       /* request ids are not in rows and transfers, only in memory */
    MUTANT_FORGOTTEN,       /* … that have been forgotten are taken for new */
    MUTANT_ONE_FLOOR,       /* … below the highest of any client are taken for old */
    MUTANT_WIPED_WINDOW,    /* … go with the entity that is deleted */
    MUTANT_CRASH_KEPT,      /* what a handler that crashed has done stays in memory */
    MUTANT_ALL_KNOW,        /* of all runs it is believed that they know of whoever asks */
    MUTANT_KIND_LACKING,    /* who lacks a kind that is open takes partitions all the same */
    MUTANT_NO_REDIAL,       /* what others tell of a later server is not looked into */
    MUTANT_BLAME_UNTOLD,    /* how a run has died in a callback is not told to the store … */
    MUTANT_BLAME_LATE,      /* … is told when the next run serves already */
    MUTANT_BLAME_UNREAD,    /* … is not looked at by who loads the entity */
    MUTANT_PLANS_APART,     /* plans are written now and then, not with what handlers change */
    MUTANT_SEND_DROPPED,   /* a durable message is forgotten when it leaves, not when it is executed
                            */
    MUTANT_SEND_MEMORY,    /* that it was executed counts before it is committed */
    MUTANT_NO_RECEIPT,     /* its receiver does not remember it */
    MUTANT_EVENTS_UNGATED, /* what entities publish does not wait for their commits */
    MUTANT_RING_ACROSS,    /* who takes a topic over goes on from what it has heard of it */
    MUTANT_INTEREST_LOST,  /* a topic's new owner is not told who follows it */
    MUTANT_VIEW_STALE,     /* copies of views are told, whether or not news may be missing */
    MUTANT_TRIGGER_UNLOCKED,   /* the trigger looks at the keeper without a lock */
    MUTANT_TAKE_UNCHECKED,     /* a take does not look at the rows again */
    MUTANT_TAKE_UNFENCED,      /* a take with a former owner's epoch is applied */
    MUTANT_BACK_UNSAVED,       /* an entity is given back without the save before it */
    MUTANT_BACK_BEHIND,        /* an entity is given back while the tables lack its state */
    MUTANT_HOLD_IGNORED,       /* a claim does not wait for the hold of a crash recovery */
    MUTANT_VERSIONS_REPEAT,    /* an entity that has crashed counts on from its saved row */
    MUTANT_RECORD_NO_IDS,      /* records lack the request ids */
    MUTANT_LOG_GAP,            /* records that continue a log of request ids lack their changes */
    MUTANT_RECORD_NO_PLANS,    /* records lack the plans */
    MUTANT_REGISTER_EARLY,     /* the next run registers before the trail is written */
    MUTANT_TRAIL_LATE,         /* the trail is written after the reply */
    MUTANT_FREED_FIRST,        /* a record's place is freed before the next one is whole */
    MUTANT_PARAMETER_LOST,     /* a message goes to code that lacks its parameter */
    MUTANT_UNFIT_FINAL,        /* a request that only newer code accepts is refused */
    MUTANT_UPGRADE_SKIPPED,    /* an entity in memory takes new code without `upgrade` */
    MUTANT_TASK_EARLY,         /* an attempt starts before its grant is committed */
    MUTANT_TASK_ACK_EARLY,     /* a result or checkpoint is acknowledged before its commit */
    MUTANT_TASK_CANCEL_WINS,   /* a cancel overwrites a recorded outcome */
    MUTANT_TASK_NO_WAKE,       /* an entity with tasks has no wake row */
    MUTANT_TASK_NO_TOKEN,      /* reports are matched by name, label and attempt number */
    MUTANT_TASK_UNTRUNCATED,   /* a retry keeps the output after the checkpoint */
    MUTANT_TASK_UNGATED,       /* the events of tasks do not wait for commits */
    MUTANT_TASK_FREEZE_ABORTS, /* a handoff aborts running attempts */
    MUTANT_TASK_SLOT_KEPT,     /* a grant that is not committed keeps its slot */
    MUTANT_RESCUE_APPLIES,     /* a rescue applies the changes of collections */
    MUTANT_SKIPPED_APPLIES,    /* the changes of an outdated row are applied */
    MUTANT_RESCUE_NO_WAKE,     /* a rescue leaves pending changes without a wake time */
    MUTANT_DELETE_CANCELS,     /* a pending put and a delete cancel out */
    MUTANT_READ_UNCHECKED,     /* reads ignore which changes the store has applied */
    MUTANT_REFUSAL_WRITES,     /* the writes of a refused call stay */
    MUTANT_CLEAR_NUMBER,       /* a cleared table keeps its number */
    MUTANT_CACHE_NO_UPDATE,    /* a forgotten change does not reach the cache */
    MUTANT_CACHE_ROLLBACK,     /* the cache keeps the writes of a transaction that is rolled back */
    MUTANT_CACHE_IMPORT,       /* an imported collection gets the cache of the replaced one */
    MUTANT_CACHE_PURGE,        /* a cache survives a purge */
    MUTANT_CACHE_HANDOFF,      /* a cache survives the entity's stay on another node */
    MUTANT_CACHE_FAILOVER,     /* a cache survives the reload after a lossy failover */
    /* Mutants of lost commits. */
    MUTANT_SAVE_NO_BASE,      /* a save names no base */
    MUTANT_BASE_TOO_LOW,      /* a save's base is one too low */
    MUTANT_RECORD_NO_BASE,    /* a trail record names no base */
    MUTANT_RECORD_OLD_BASE,   /* a trail record keeps its base after a commit */
    MUTANT_NO_CHECK,          /* a node that notices a failover checks nothing */
    MUTANT_LOADED_UNCHECKED,  /* the check skips the entities in memory */
    MUTANT_CHECK_SAVES,       /* the check saves every entity again */
    MUTANT_REVERT_UNREPORTED, /* a lost commit is not reported */
    /* Mutants of transactions. */
    MUTANT_OWN_FENCE,      /* a commit fences only the coordinator's own rows */
    MUTANT_OUTDATED_ALONE, /* an outdated row is skipped, and the rest of its group is written */
    MUTANT_FENCED_ALONE,   /* a fenced row is skipped, and the rest of its group is written */
    MUTANT_GROUP_CUT,      /* a group is split around a locked row */
    MUTANT_LOCK_EXPIRES, /* a participant that hears nothing rolls back without asking the store */
    MUTANT_DOUBT_IS_NO,  /* a commit with an unknown outcome counts as not executed */
    MUTANT_RESOLVE_OVERWRITES,    /* resolving a doubt writes the old state even after the commit */
    MUTANT_RESOLVE_LOOKS,         /* resolving a doubt only reads the row */
    MUTANT_RESOLVE_SAME_VERSION,  /* resolving a doubt writes under the transaction's version */
    MUTANT_RESOLVE_FINDS_OWN,     /* a repeated resolution takes its own row for the commit */
    MUTANT_VERSION_REUSED,        /* the version of a row that was rolled back is used again */
    MUTANT_ANSWER_EARLY,          /* the caller is answered before the commit */
    MUTANT_YOUNGER_WAITS,         /* the younger transaction never gives way */
    MUTANT_BATCH_WAITS,           /* a batch waits for the transactions that run on top of it */
    MUTANT_READ_UNLOCKED,         /* a participant that only reads keeps no lock */
    MUTANT_ROLLBACK_KEEPS_IDS,    /* a rollback leaves the request ids */
    MUTANT_ROLLBACK_KEEPS_TIMERS, /* a rollback leaves the timers */
    MUTANT_BATCH_FORGETS_BASE,    /* a batch is rolled back only to its last savepoint */
    MUTANT_TIMER_IN_BATCH,        /* a timer fires on top of a batch */
    MUTANT_TRAIL_UNDECIDED,       /* the trail gets an undecided version */
    /* Mutants of features that meet in one entity. */
    MUTANT_BEHALF_SHARED,      /* a client's call gets on_behalf from a message before it */
    MUTANT_PREPARE_UNRELAYED,  /* a transaction takes no detour around a cut link */
    MUTANT_LOCK_STOPS_RENEWAL, /* a locked entity does not renew the leases of its tasks */
    MUTANT_ROLLBACK_RENEWS,    /* a rollback restarts the leases of the entity's tasks */
    MUTANT_ARCHIVE_IGNORED,    /* a loaded entity does not index its stored keys */
    MUTANT_ARCHIVE_UNWRITTEN,  /* keys leave the row, but are not stored as entries */
    MUTANT_AFTER_IGNORED,      /* a message runs although its predecessor has not */
    MUTANT_AFTER_UNKNOWN,      /* a node runs forwarded messages without knowing `after` */
    MUTANT_PAST_REJECTION,     /* a message runs after the rejection of its predecessor */
    MUTANT_REJECTION_UNSAVED,  /* the next message leaves before a rejection is committed */
    MUTANT_PLAN_ENTRY_STAYS,   /* the entry of a removed plan stays in the store */
    MUTANT_PLANS_NOT_UNDONE,   /* a rollback keeps the transaction's plans */
    MUTANT_ERROR_KEEPS_STATE,  /* a C handler's error leaves its change to the state */
    MUTANT_IDLE_REVIVES,       /* a message that changes nothing creates a deleted entity */
    MUTANT_ERROR_KEEPS_CASTS,  /* a C handler's error leaves its casts and events */
    MUTANT_PLANS_UNREAD,       /* an entity runs without the plans in its entries */
    MUTANT_DELETION_DROPS,     /* a deletion drops the messages in entries */
    MUTANT_EQUAL_REFUSED,      /* a full entity refuses a sender that is as full */
    /* Mutants of policies. */
    MUTANT_AGE_FROM_REPLY,   /* the age of cached roles counts from the reply */
    MUTANT_FAILURE_RENEWS,   /* a failed renewal extends cached roles */
    MUTANT_STAMP_NO_CHANGES, /* the stamp ignores changes of state and entries */
    MUTANT_STAMP_NO_RELOADS, /* the stamp ignores reloads */
    MUTANT_CLAIMS_IGNORED,   /* the cache of roles ignores claims */
    MUTANT_OWN_ROLES_CACHED, /* a call's own roles come from the cache */
    MUTANT_PARENT_UNNOTICED, /* a worker uses the verdict for an earlier parent */
    MUTANT_FIRST_CALL_ONLY,  /* a transaction checks only its first call */
    MUTANT_SEND_UNCHECKED,   /* a rule does not apply to a durable message */
    MUTANT_BINDING_LOST,     /* a stored or forwarded caller counts as one with `$bypass` */
    MUTANT_ROLES_OF_SENDER,  /* passed roles count for any parent */
    MUTANT_CACHE_DENIES,     /* roles from before a request deny it */
    MUTANT_COPY_UNCHECKED,   /* a copied view skips the policy */
    /* Mutants of indexes. */
    MUTANT_SKIPPED_SET,           /* a row that is not written applies its index set */
    MUTANT_RESCUE_UNLOGGED,       /* a rescue logs no index changes */
    MUTANT_PURGE_UNLOGGED,        /* a purge logs no index changes */
    MUTANT_OLD_GROUP_UNLOGGED,    /* the group that a row leaves is not logged */
    MUTANT_ROLLBACK_KEEPS_SET,    /* a rollback keeps the new index set */
    MUTANT_CURSOR_SKIPS_OPEN,     /* the change cursor passes open transactions */
    MUTANT_TAG_DURING_READ,       /* a change that arrives during a read is dropped */
    MUTANT_BACKFILL_STORED_ONLY,  /* a backfill ignores unsaved entities */
    MUTANT_NO_PLACEHOLDER,        /* code without an index keeps its old rows */
    MUTANT_FIRST_TRACE,           /* all effects of an invocation get its first call's trace */
    MUTANT_TRACE_NOT_LOADED,      /* a send loses its trace when it is loaded */
    MUTANT_ROLLBACK_KEEPS_RECORD, /* a rollback leaves the history record */
    MUTANT_DUPLICATE_RECORDED,    /* a duplicate call gets a record */
    MUTANT_UPGRADE_UNRECORDED,    /* an upgrade has no record, and no hash is checked */
    MUTANT_BEFORE_UNREDACTED,     /* only `after` is redacted */
    MUTANT_IDLE_UNEXPIRED,        /* an idle entity does not wake for expiry */
    /* Mutants of partial renewals: see rosters.c. */
    MUTANT_OMITTED_IS_SILENT,  /* an omitted row counts as unchanged and expired */
    MUTANT_EVICTION_UNSTAMPED, /* an eviction does not raise the roster number */
    MUTANT_DIGEST_IGNORED,     /* a node keeps its roster number and rows after a failover */
    /* Mutants of the scripted worker, which then sees what a broken node would send. */
    MUTANT_INVOCATION_KEPT, /* an invocation that was not answered has taken effect */
    MUTANT_ASK_NO_KEY,      /* a question that is asked again counts as a new one */
    MUTANT_MISSED_UNTOLD,   /* a subscriber is not told of events that it has missed */
    MUTANT_KEYS_UTF16,      /* the worker orders keys by UTF-16 */
    MUTANT_RUNS_AHEAD,      /* the worker continues after an uncertain result */
    MUTANTS,
};

extern const char *const mutant_names[MUTANTS];

#endif
