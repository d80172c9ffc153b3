/* Why a scenario of an author's kinds has failed, for the author: the calls of the entity that it
 * is about, and between them what has befallen the cluster. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_FAILURE_REPORT_H
#define TROUPE_TOOLS_SIM_WORKLOADS_FAILURE_REPORT_H

#include <stdint.h>
#include <stdio.h>

struct world;

/* The scenario was told again to have its trace. argv: of the program; the command that repeats it
 * comes last. */
void telling_print(const struct world *w, uint64_t seed, char **argv, FILE *out);
/* The command that tells that scenario. */
void telling_print_command(uint64_t seed, char **argv, FILE *out);
/* How a scenario went, in one line. */
void telling_print_line(const struct world *w, uint64_t seed, FILE *out);

#endif
