/* The verdict as a monitoring plug-in tells it (Nagios, Icinga, Checkmk, Zabbix and others): one
 * line with performance data behind a bar, and an exit code of its own
 * (https://www.monitoring-plugins.org/doc/guidelines.html). */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_NAGIOS_H
#define TROUPE_TOOLS_CLI_CLUSTER_NAGIOS_H

#include <stdio.h>

#include "tools/cli/cluster/judge.h"

enum nagios_code {
    NAGIOS_OK = 0,
    NAGIOS_WARNING = 1,  /* degraded, and calls are answered */
    NAGIOS_CRITICAL = 2, /* some calls are not, or no node answers */
    NAGIOS_UNKNOWN = 3,  /* wrong usage, or the node does not tell us */
};

/* Each prints the line and returns the exit code. */
int nagios_show(FILE *out, const struct cluster_view *view, const struct verdict *verdict);
int nagios_show_error(FILE *out, bool answered, const char *why);

#endif
