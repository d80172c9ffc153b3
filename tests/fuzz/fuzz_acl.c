/* An ACL file and a call: the first line is CALLER KIND ID METHOD, the rest the file. The table and
 * the rules must come to the same decision. */
#include "common/acl/acl.h"
#include "common/base/built_in.h"
#include "common/base/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct troupe_bytes take_word(struct troupe_bytes *from, char end)
{
    const uint8_t *at = from->len == 0 ? NULL : memchr(from->data, end, from->len);
    size_t len = at == NULL ? from->len : (size_t)(at - from->data);
    struct troupe_bytes word = troupe_bytes(from->data, len);
    len += at != NULL;
    *from = troupe_bytes(from->data + len, from->len - len);
    return word;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct acl_method methods[] = {{"venue", "book", false}, {"venue", "seats", true}};
    struct troupe_bytes file = troupe_bytes(data, size), line = take_word(&file, '\n');
    struct troupe_bytes name = take_word(&line, ' ');
    char caller[ACL_CALLER_BYTES] = ACL_ANYBODY, errmsg[ACL_ERRMSG_BYTES] = "";
    struct acl *acl;
    if (acl_caller_is_valid(name)) {
        memcpy(caller, name.data, name.len);
        caller[name.len] = '\0';
    }
    struct acl_call call = {.kind = take_word(&line, ' ')};
    call.id = take_word(&line, ' ');
    call.method = line;
    if (acl_open(&acl, file, errmsg) != 0) {
        INVARIANT(errmsg[0] != '\0');
        return 0;
    }
    enum acl_way way =
        acl_user_is_valid(troupe_bytes_of(caller)) && size % 2 == 0 ? ACL_SIGNED : ACL_HIMSELF;
    const struct acl_standing has = acl_standing(acl, caller, way, troupe_bytes(NULL, 0));
    enum acl_verdict by_rules = acl_decide(acl, caller, &has, &call);
    if (acl_compile(acl, methods, 2) == 0) {
        struct acl_reason why;
        enum acl_verdict by_table = acl_decide(acl, caller, &has, &call);
        INVARIANT(by_table == by_rules || by_rules == ACL_DEPENDS);
        INVARIANT(acl_explain(acl, caller, &has, &call, &why) == by_table);
    }
    acl_suggest_rule(acl, caller, &has, &call, built_in_named(call.method), errmsg);
    acl_close(acl);
    return 0;
}
