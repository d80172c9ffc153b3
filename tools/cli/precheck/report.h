/* The findings of a check, grouped by problem and subject, and their output. */
#ifndef TROUPE_TOOLS_CLI_PRECHECK_REPORT_H
#define TROUPE_TOOLS_CLI_PRECHECK_REPORT_H

#include <jansson.h>

#include "tools/cli/common/options.h"

struct precheck_finding {
    const char *problem; /* a name from the table in report.c */
    const char *kind;    /* or NULL */
    const char *member;  /* a field or method; or NULL */
    const char *details; /* or NULL */
    const char *entity;  /* KIND/ID; or NULL */
    bool is_entry;       /* found in an entry of a collection */
};

/* Zero-initialized. */
struct precheck_report {
    struct option_texts ignored; /* subjects: KIND or KIND.MEMBER */
    json_t *findings;
    uint64_t states_n, entries_n, reminders_n, messages_n, tasks_n;
    bool is_sample; /* some entities or entries were not read */
    bool has_errors, is_truncated;
};

void precheck_report_add(struct precheck_report *report, struct precheck_finding finding);
/* Prints the report and returns the exit code. */
int precheck_report_print(const struct precheck_report *report, bool json);
void precheck_report_close(struct precheck_report *report);

#endif
