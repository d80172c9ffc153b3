/* Handoff on fixtures of its own: n1, which serves. The other node is the test. */
#ifndef TROUPE_TESTS_NODE_HANDOFF_FIXTURE_H
#define TROUPE_TESTS_NODE_HANDOFF_FIXTURE_H

#include "node/handoff/handoff.h"
#include "tests/unit/node/node_all.h"

static struct node_all node_all;
static struct node_parts *const parts = &node_all.parts;
static struct handoffs handoffs;

static int open_scenario(void **state)
{
    (void)state;
    node_all_open_serving(&node_all, true);
    handoffs = (struct handoffs){
        .self = &parts->self,
        .fx = &parts->fx,
        .view = &parts->view,
        .calls = &parts->calls,
        .kinds = &parts->kinds,
        .peers = &parts->peers,
        .members = &parts->members,
        .entities = &node_all.entities,
        .ownership_part = &node_all.ownership_part,
        .topics = &node_all.topics,
        .ownership = &parts->ownership,
        .lease = &parts->lease,
    };
    handoff_init(&handoffs);
    return 0;
}

static int close_scenario(void **state)
{
    (void)state;
    handoff_close(&handoffs);
    node_all_close(&node_all);
    return 0;
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

#endif
