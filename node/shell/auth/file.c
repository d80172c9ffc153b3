/* See file.h. */
#include "node/shell/auth/file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/built_in.h"
#include "common/os/text_file.h"
#include "node/ops/names.h"
#include "troupe/error.h"

void auth_text_forget(struct auth_text *text)
{
    free((void *)(uintptr_t)text->bytes.data);
    *text = (struct auth_text){0};
}

bool auth_text_replace(struct auth_text *text, char *data)
{
    if (text->read && troupe_bytes_equal(text->bytes, troupe_bytes_of(data))) {
        free(data);
        return false;
    }
    auth_text_forget(text);
    *text = (struct auth_text){troupe_bytes_of(data), true};
    return true;
}

int auth_text_read(struct auth_text *text, const char *path, size_t bytes_max, bool *changed,
                   char errmsg[AUTH_ERRMSG_BYTES])
{
    char *data;
    int rc = text_file_read(path, bytes_max, &data, errmsg);
    *changed = rc == 0 && auth_text_replace(text, data);
    return rc;
}

/* ---- methods ---- */

static void collect_warnings(const struct acl *acl, const struct acl_method *methods, size_t n,
                             char warnings[AUTH_ERRMSG_BYTES])
{
    char text[ACL_ERRMSG_BYTES];
    size_t next = 0, len = 0;
    warnings[0] = '\0';
    while (len < AUTH_ERRMSG_BYTES && acl_lint(acl, methods, n, &next, text))
        len += (size_t)snprintf(warnings + len, AUTH_ERRMSG_BYTES - len, "%s%s",
                                len == 0 ? "" : "; ", text);
}

int auth_compile(struct acl *acl, const struct catalog *kinds, char warnings[AUTH_ERRMSG_BYTES])
{
    size_t n = 0, at = 0;
    while (ops_method_name(n) != NULL)
        n++;
    n += 2; /* of $topic */
    for (size_t i = 0; i < kinds->n; i++)
        n += kinds->kinds[i]->methods_n + BUILT_IN_END - BUILT_IN_FIRST + 1 /* policy */;
    struct acl_method *methods = calloc(n, sizeof *methods);
    if (methods == NULL)
        return TROUPE_ENOMEM;
    for (; ops_method_name(at) != NULL; at++)
        methods[at] = (struct acl_method){"$node", ops_method_name(at), false};
    methods[at++] = (struct acl_method){"$topic", "publish", false};
    methods[at++] = (struct acl_method){"$topic", "poll", false};
    for (size_t i = 0; i < kinds->n; i++) {
        const struct troupe_kind *k = kinds->kinds[i];
        for (int b = BUILT_IN_FIRST; b < BUILT_IN_END; b++) { /* acl_compile adds those that read */
            if (!method_has(b, BUILT_IN_READS | BUILT_IN_CONTINUES | BUILT_IN_NODES_ONLY))
                methods[at++] = (struct acl_method){k->name, method_built_in(b)->name, false};
        }
        if (k->policy != NULL)
            methods[at++] = (struct acl_method){k->name, ACL_POLICY, false};
        for (size_t m = 0; m < k->methods_n; m++)
            methods[at++] = (struct acl_method){k->name, k->methods[m].name,
                                                (k->methods[m].flags & TROUPE_METHOD_READ) != 0};
    }
    int rc = acl_compile(acl, methods, at);
    collect_warnings(acl, methods, at, warnings);
    free(methods);
    return rc;
}
