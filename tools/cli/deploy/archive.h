/* Packs the running installation of Troupe for an image, because no registry has it. */
#ifndef TROUPE_TOOLS_CLI_DEPLOY_ARCHIVE_H
#define TROUPE_TOOLS_CLI_DEPLOY_ARCHIVE_H

#include <stdbool.h>

#include "tools/cli/common/share.h"
#include "tools/cli/dev/project.h"

struct archive {
    char prefix[SHARE_PATH_BYTES]; /* the installation, with a slash */
    const char *debian;            /* the release that the programs run on, such as "trixie" */
    const char *libraries;         /* the Debian packages that they need; NULL: none */
};

/* Each returns false after saying what is wrong. */
bool archive_find(struct archive *archive);
/* Writes a tar.gz with the programs and the project's SDK, and replaces `path` with it. */
bool archive_write(const struct archive *archive, const struct project *project, const char *path);

#endif
