/* Files of the sources that the command has compiled in (Embed.cmake). */
#ifndef TROUPE_TOOLS_CLI_COMMON_EMBEDDED_H
#define TROUPE_TOOLS_CLI_COMMON_EMBEDDED_H

struct embedded_file {
    const char *name, *text; /* the name may begin with a folder */
};

/* Each list ends with a name that is NULL. */
extern const struct embedded_file embedded_kind[];       /* apps/new-kind: what new-kind writes */
extern const struct embedded_file embedded_python[];     /* the same in Python */
extern const struct embedded_file embedded_typescript[]; /* the same in TypeScript */
extern const struct embedded_file embedded_react[];      /* apps/new-kind/react */
extern const struct embedded_file embedded_messages[];   /* docs/reference/log-messages.md alone */
extern const struct embedded_file embedded_metrics[];    /* docs/reference/metrics.md alone */

/* The templates of `troupe init-deploy`, and the Helm chart. */
extern const struct embedded_file embedded_deploy[], embedded_chart[];

#endif
