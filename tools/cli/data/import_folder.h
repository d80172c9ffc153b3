/* troupe import [KIND] DIR: what is looked at before anything of a whole export is imported. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_FOLDER_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_FOLDER_H

#include "tools/cli/data/manifest.h"

struct import_folder {
    struct manifest manifest; /* with its folder; the caller closes it */
    const char *kind;         /* only this one; NULL: all */
    const struct option_texts *skips;
    const char *errors_path; /* or NULL */
    bool trust_parents;
};

/* Reads the manifest, leaves in it the kinds that are wanted, and checks that their files are
 * intact and that the cluster has them. Returns the exit code, after saying what is wrong. */
int import_folder_check(struct import_folder *folder, const struct usage *usage);

#endif
