/* The aftermath of kill -9, for the benchmark `trail`: how long it takes until 10,000 entities
 * with unsaved changes answer again, and how many of those changes are lost. */
#ifndef TROUPE_TOOLS_BENCH_CASES_DEATHS_H
#define TROUPE_TOOLS_BENCH_CASES_DEATHS_H

struct bench;

/* Measures on the store that the command line names, else on a Postgres of our own, else on SQLite.
 * 0, or -1 with errmsg in b. */
int deaths_measure(struct bench *b);

#endif
