/* See acl_file.h. */
#include "tools/cli/security/acl_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/os/text_file.h"
#include "tools/cli/common/cli.h"
#include "tools/cli/common/settings.h"

const char *acl_file_default(void)
{
    const char *path = setting_of("TROUPE_ACL");
    return path != NULL ? path : "acl";
}

static int fail(const char *command, const char *path, const char *why)
{
    fprintf(stderr, "troupe %s: %s: %s\n", command, path, why);
    return EXIT_ANSWERED;
}

int acl_file_read(const char *command, const char *path, bool may_lack, struct acl **acl,
                  bool *ends)
{
    char errmsg[TEXT_FILE_ERRMSG_BYTES], why[ACL_ERRMSG_BYTES] = "", *text = NULL;
    if (strcmp(path, ACL_DEFAULT) == 0) {
        *ends = true;
        if (may_lack)
            return fail(command, path, "the default ACL cannot be changed; name a file with --acl");
        return acl_open_default(acl, geteuid(), why) == 0 ? 0 : fail(command, path, why);
    }
    bool lacks = may_lack && access(path, F_OK) != 0 && errno == ENOENT;
    if (!lacks && text_file_read(path, ACL_FILE_BYTES_MAX, &text, errmsg) != 0) {
        fprintf(stderr, "troupe %s: %s\n", command, errmsg);
        return EXIT_ANSWERED;
    }
    struct troupe_bytes file = troupe_bytes_of(text == NULL ? "" : text);
    *ends = file.len == 0 || file.data[file.len - 1] == '\n';
    int rc = acl_open(acl, file, why);
    free(text);
    return rc == 0 ? 0 : fail(command, path, why);
}
