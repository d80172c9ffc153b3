/* The parts of the Dockerfile that depend on the project's language and package manager. */
#ifndef TROUPE_TOOLS_CLI_DEPLOY_DOCKERFILE_H
#define TROUPE_TOOLS_CLI_DEPLOY_DOCKERFILE_H

#include "tools/cli/deploy/archive.h"

struct dockerfile {
    char base[64], libraries[512], install[1024 + PROJECT_PATH_BYTES];
    const char *probe;
    bool reads_npmrc;        /* a build stage needs the project's .npmrc, and removes it */
    bool copies_env;         /* the author's own .dockerignore does not mention .env */
    const char *unused_lock; /* a lock file that the Dockerfile does not follow, or NULL */
};

/* Describes the project in the current directory. */
void dockerfile_choose(struct dockerfile *dockerfile, const struct project *project,
                       const struct archive *archive);

#endif
