/* How the parts know each other: each is given the ownerships that it reads, and the parts below
 * it. */
#include "node/runtime/wire.h"

#include "node/entities/features.h"
#include "node/runtime/runtime_impl.h"

/* The core calls the features in this order. A new feature goes last, unless it has a reason. */
/* clang-format off */
const struct feature *const node_features[] = {
    &trail_feature,       /* detaches first, so that the records of unsaved entities stay */
    &tasks_feature,       /* before workers, which send the attempts that it grants */
    &indexes_feature,     /* before workers, which send its visits */
    &plans_feature,       /* before maps, whose `saved` may crash the entity */
    &maps_feature,        /* before collections, which store what its `prepare` changes */
    &workers_feature,
    &collections_feature, /* after plans, whose `load` announces the entries to read */
    &history_feature,
    &access_feature,
    &transactions_feature,
    &ops_feature,
    NULL,
};
/* clang-format on */
_Static_assert(sizeof node_features / sizeof node_features[0] <= FEATURES_MAX + 1,
               "raise FEATURES_MAX");

static void wire_below(struct runtime *rt)
{
    rt->fx.self = &rt->self;
    rt->fx.upcalls = &rt->upcalls;

    rt->view.self = &rt->self;
    rt->view.fx = &rt->fx;

    rt->calls.self = &rt->self;
    rt->calls.fx = &rt->fx;
    rt->calls.ownership = &rt->ownership;

    rt->workers.self = &rt->self;
    rt->workers.fx = &rt->fx;

    rt->kinds.self = &rt->self;
    rt->kinds.fx = &rt->fx;
    rt->kinds.calls = &rt->calls;
    rt->kinds.lease = &rt->lease;

    rt->releases.self = &rt->self;
    rt->releases.fx = &rt->fx;
    rt->releases.kinds = &rt->kinds;
    rt->releases.workers = &rt->workers;

    rt->peers.self = &rt->self;

    rt->members.self = &rt->self;
    rt->members.fx = &rt->fx;
    rt->members.calls = &rt->calls;
    rt->members.peers = &rt->peers;
    rt->members.view = &rt->view;
    rt->members.kinds = &rt->kinds;
    rt->members.lease = &rt->lease;
    rt->members.ownership = &rt->ownership;

    rt->entities.self = &rt->self;
    rt->entities.fx = &rt->fx;
    rt->entities.calls = &rt->calls;
    rt->entities.kinds = &rt->kinds;
    rt->entities.workers = &rt->workers;
    rt->entities.ownership = &rt->ownership;
    rt->entities.features = node_features;

    rt->ownership_part.self = &rt->self;
    rt->ownership_part.fx = &rt->fx;
    rt->ownership_part.view = &rt->view;
    rt->ownership_part.calls = &rt->calls;
    rt->ownership_part.kinds = &rt->kinds;
    rt->ownership_part.peers = &rt->peers;
    rt->ownership_part.members = &rt->members;
    rt->ownership_part.entities = &rt->entities;
    rt->ownership_part.ownership = &rt->ownership;
    rt->ownership_part.lease = &rt->lease;

    rt->topics.self = &rt->self;
    rt->topics.fx = &rt->fx;
    rt->topics.calls = &rt->calls;
    rt->topics.kinds = &rt->kinds;
    rt->topics.peers = &rt->peers;
    rt->topics.members = &rt->members;
    rt->topics.ownership = &rt->ownership;
}

/* Wires the parts that use the others. */
static void wire_above(struct runtime *rt)
{
    rt->router.self = &rt->self;
    rt->router.fx = &rt->fx;
    rt->router.view = &rt->view;
    rt->router.calls = &rt->calls;
    rt->router.kinds = &rt->kinds;
    rt->router.workers = &rt->workers;
    rt->router.peers = &rt->peers;
    rt->router.members = &rt->members;
    rt->router.entities = &rt->entities;
    rt->router.ownership_part = &rt->ownership_part;
    rt->router.topics = &rt->topics;
    rt->router.ownership = &rt->ownership;

    rt->handoffs.self = &rt->self;
    rt->handoffs.fx = &rt->fx;
    rt->handoffs.view = &rt->view;
    rt->handoffs.calls = &rt->calls;
    rt->handoffs.kinds = &rt->kinds;
    rt->handoffs.peers = &rt->peers;
    rt->handoffs.members = &rt->members;
    rt->handoffs.entities = &rt->entities;
    rt->handoffs.ownership_part = &rt->ownership_part;
    rt->handoffs.topics = &rt->topics;
    rt->handoffs.ownership = &rt->ownership;
    rt->handoffs.lease = &rt->lease;

    rt->reminders.self = &rt->self;
    rt->reminders.fx = &rt->fx;
    rt->reminders.ownership = &rt->ownership;
    rt->reminders.entities = &rt->entities;

    rt->ops.self = &rt->self;
    rt->ops.fx = &rt->fx;
    rt->ops.view = &rt->view;
    rt->ops.calls = &rt->calls;
    rt->ops.kinds = &rt->kinds;
    rt->ops.peers = &rt->peers;
    rt->ops.members = &rt->members;
    rt->ops.entities = &rt->entities;
    rt->ops.ownership_part = &rt->ownership_part;
    rt->ops.router = &rt->router;
    rt->ops.transactions = &rt->transactions;
    rt->ops.handoffs = &rt->handoffs;
    rt->ops.reminders = &rt->reminders;
    rt->ops.topics = &rt->topics;
    rt->ops.ownership = &rt->ownership;
    rt->ops.lease = &rt->lease;
}

static void wire_transactions(struct runtime *rt)
{
    rt->transactions.self = &rt->self;
    rt->transactions.fx = &rt->fx;
    rt->transactions.calls = &rt->calls;
    rt->transactions.kinds = &rt->kinds;
    rt->transactions.members = &rt->members;
    rt->transactions.entities = &rt->entities;
    rt->transactions.router = &rt->router;
    rt->transactions.ownership = &rt->ownership;
}

static void wire_access(struct runtime *rt)
{
    rt->access.self = &rt->self;
    rt->access.fx = &rt->fx;
    rt->access.calls = &rt->calls;
    rt->access.ownership = &rt->ownership;
    rt->entities.access = &rt->access;
    rt->topics.access = &rt->access;
}

static void wire_indexes(struct runtime *rt)
{
    rt->indexes.self = &rt->self;
    rt->indexes.fx = &rt->fx;
    rt->indexes.calls = &rt->calls;
    rt->indexes.kinds = &rt->kinds;
    rt->indexes.access = &rt->access;
    rt->indexes.view = &rt->view;
    rt->topics.indexes = &rt->indexes;
    rt->router.indexes = &rt->indexes;
}

void wire(struct runtime *rt)
{
    wire_below(rt);
    wire_access(rt);
    wire_indexes(rt);
    wire_transactions(rt);
    wire_above(rt);
}
