/* Derives the settings of a machine's nodes from the settings that they share (`nodes`, and the
 * flag --instance). docs/operations/machines.md has the rules. */
#ifndef TROUPE_NODE_SHELL_CONFIG_NODES_H
#define TROUPE_NODE_SHELL_CONFIG_NODES_H

#include "node/shell/config/config.h"

/* Returns the number that `auto` stands for with PostgreSQL. memory_bytes 0: no limit. */
uint64_t nodes_for(uint64_t cores, uint64_t memory_bytes);
/* Replaces the machine's memory limits with each node's share. */
void nodes_divide_limits(struct config *config);
/* Gives the settings the name, run-folder and log-file of node `index`, which is all that the
 * recovery of its trail needs. Returns 0, or TROUPE_EINVAL if a value becomes too long. */
int nodes_identify(struct config *config, unsigned index, char errmsg[CONFIG_ERRMSG_BYTES]);
/* Turns the machine's settings into those of node `index`. Does not fail for an index below the
 * `nodes` that config_read has accepted. */
int nodes_derive(struct config *config, unsigned index, char errmsg[CONFIG_ERRMSG_BYTES]);
/* Prints the nodes' names and addresses as comments of a settings file. */
void nodes_print(const struct config *config, FILE *out);
/* Changes the settings to those of a single node. */
void nodes_use_one(struct config *config);
/* Returns whether the store commits one request at a time. */
bool nodes_have_single_writer(const struct config *config);
/* Returns how many saves a node may have in flight. A save that had to wait for a connection would
 * look like a slow commit (node/effects/overlap.h). */
uint32_t nodes_saves_in_flight(const struct config *config);

#endif
