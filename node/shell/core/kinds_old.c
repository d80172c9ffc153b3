/* See kinds_old.h. The structs here are those of the headers of that time, and never change. Up to
 * interface 3 members were only added at the end; since interface 4 methods and options have more
 * members, too. Interfaces 7 to 9 have added to the end of a kind. */
#include "node/shell/core/kinds_old.h"

#include <stdlib.h>
#include <string.h>

#include "node/kinds/abi.h"
#include "troupe/error.h"

struct method_3 {
    const char *name;
    const ProtobufCMessageDescriptor *request, *response;
    unsigned flags;
};

struct options_3 {
    uint32_t idle_timeout_ms, persist_interval_ms, mailbox_max, max_restarts, restart_window_ms,
        request_window_ms;
};

struct kind_3 {
    const char *name;
    const struct method_3 *methods;
    size_t methods_n;
    const ProtobufCMessageDescriptor *state;
    struct options_3 options;
    int (*start)(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state);
    enum troupe_outcome (*call)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    enum troupe_outcome (*cast)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    enum troupe_outcome (*info)(struct troupe_ctx *ctx, void *state,
                                const struct troupe_info *info);
    int (*save)(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out);
    void (*stop)(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason);
    size_t (*memory)(const void *state);
    /* since interface 2 */
    uint32_t state_version;
    int (*upgrade)(struct troupe_ctx *ctx, struct troupe_bytes saved, uint32_t from,
                   struct troupe_buffer *out);
    int (*save_as)(struct troupe_ctx *ctx, const void *state, uint32_t version,
                   struct troupe_buffer *out);
    uint32_t save_as_oldest;
    /* since interface 3 */
    enum troupe_escalate escalate;
    uint32_t breaker_entities, breaker_window_ms;
};

static size_t bytes_of(uint32_t abi)
{
    if (abi == 1)
        return offsetof(struct kind_3, state_version);
    return abi == 2 ? offsetof(struct kind_3, escalate) : sizeof(struct kind_3);
}

static int convert_methods(const struct kind_3 *from, struct troupe_kind *to)
{
    struct troupe_method *methods = calloc(from->methods_n + 1, sizeof *methods);
    if (methods == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; i < from->methods_n; i++)
        methods[i] = (struct troupe_method){.name = from->methods[i].name,
                                            .request = from->methods[i].request,
                                            .response = from->methods[i].response,
                                            .flags = from->methods[i].flags};
    to->methods = methods;
    to->methods_n = from->methods_n;
    return 0;
}

int kinds_old_convert(const struct troupe_plugin *plugin, size_t i, struct troupe_kind *to)
{
    if (plugin->abi > 3) {
        *to = (struct troupe_kind){0};
        memcpy(to, plugin->kinds[i], kind_abi_bytes(plugin->abi));
        return 0;
    }
    struct kind_3 from = {0};
    memcpy(&from, plugin->kinds[i], bytes_of(plugin->abi));
    *to = (struct troupe_kind){
        .name = from.name,
        .state = from.state,
        .options = {.idle_timeout_ms = from.options.idle_timeout_ms,
                    .persist_interval_ms = from.options.persist_interval_ms,
                    .mailbox_max = from.options.mailbox_max,
                    .max_restarts = from.options.max_restarts,
                    .restart_window_ms = from.options.restart_window_ms,
                    .request_window_ms = from.options.request_window_ms},
        .start = from.start,
        .call = from.call,
        .cast = from.cast,
        .info = from.info,
        .save = from.save,
        .stop = from.stop,
        .memory = from.memory,
        .state_version = from.state_version,
        .upgrade = from.upgrade,
        .save_as = from.save_as,
        .save_as_oldest = from.save_as_oldest,
        .escalate = from.escalate,
        .breaker_entities = from.breaker_entities,
        .breaker_window_ms = from.breaker_window_ms,
    };
    if (plugin->abi < 3) /* authors did not know that a kind can be held back */
        to->breaker_entities = UINT32_MAX;
    return convert_methods(&from, to);
}
