/* Asks a node, then every live member that it lists, how they are. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_SURVEY_H
#define TROUPE_TOOLS_CLI_CLUSTER_SURVEY_H

#include "tools/cli/cluster/judge.h"
#include "tools/cli/cluster/view.h"

struct survey {
    struct view first;
    Troupe__Rpc__Owners *store; /* of survey_make; or NULL */
    struct view *others;        /* by node; unused for the one that was asked first */
    struct cluster_node *nodes;
    struct cluster_view view;
};

/* `address` is what the first node is called when it does not say; every node has timeout_ms. While
 * the nodes do not agree it asks again, for up to agree_ms, since news take a moment. False: the
 * first node did not answer, see survey->first. survey_close it whatever it says. */
bool survey_make(struct survey *survey, struct troupe_client *client, const char *address,
                 uint32_t timeout_ms, uint32_t agree_ms);
/* Asks only the node itself, and nothing about the others. */
bool survey_make_one(struct survey *survey, struct troupe_client *client, const char *address,
                     uint32_t timeout_ms);
/* Asks once for any parts, VIEW_STATUS and so on, of the first and of the others. */
bool survey_make_parts(struct survey *survey, struct troupe_client *client, const char *address,
                       unsigned first_parts, unsigned other_parts, uint32_t timeout_ms);
/* Asks only the first node who there is. One that does not tell its members is all there is:
 * survey->first says why. */
bool survey_list(struct survey *survey, struct troupe_client *client, const char *address,
                 uint32_t timeout_ms);

/* Asks node i whatever it likes. client NULL: the node's address is of no use. */
typedef void (*survey_visit_cb)(void *data, size_t i, struct troupe_client *client);
/* Calls `visit` for each node but the first, with a client of that node, on several threads. */
void survey_visit_others(const struct survey *survey, uint32_t timeout_ms, void *data,
                         survey_visit_cb visit);
/* Returns the index of the node that was asked first. */
size_t survey_first(const struct survey *survey);
/* Returns what node i told. */
const struct view *survey_of(const struct survey *survey, size_t i);
void survey_close(struct survey *survey);

#endif
