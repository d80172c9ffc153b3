/* See connect.h. */
#include "tools/cli/common/connect.h"

#include <stdio.h>
#include <unistd.h>

#include "common/base/name.h"
#include "proto/key.h"
#include "tools/cli/common/output.h"

int client_open(struct troupe_client **client, const char *addresses, uint32_t timeout_ms,
                char *errmsg, size_t errmsg_size)
{
    struct troupe_client_options options = options_client(addresses);
    options.timeout_ms = timeout_ms;
    options.no_ring = true;
    return options_open(client, &options, errmsg, errmsg_size);
}

int command_connect(const struct usage *usage,
                    int (*run)(struct connection *connection, void *data), void *data)
{
    char errmsg[512];
    struct connection connection = {.command = usage->command, .common = usage->common};
    int rc = client_open(&connection.client, usage->common->node, usage->common->timeout_ms, errmsg,
                         sizeof errmsg);
    if (rc == TROUPE_EINVAL)
        return usage_error(usage->command, "%s", errmsg);
    if (rc != 0) {
        fprintf(stderr, "troupe %s: %s\n", usage->command, troupe_error_text(rc));
        return EXIT_UNREACHED;
    }
    rc = run(&connection, data);
    troupe_batch_free(connection.batch);
    troupe_client_close(connection.client);
    return rc;
}

const struct troupe_call_result *connection_call(struct connection *c, const struct call_args *args)
{
    troupe_batch_free(c->batch);
    c->batch = troupe_batch_new(c->client);
    int rc = c->batch == NULL ? TROUPE_ENOMEM
                              : troupe_batch_add(c->batch, args->kind, args->id, args->method,
                                                 args->payload, args->ack, args->flags);
    if (rc == 0)
        rc = troupe_batch_set_key(c->batch, args->key);
    if (rc == 0)
        rc = troupe_batch_send_wait(c->batch, c->common->timeout_ms);
    if (rc == TROUPE_ELIMIT)
        usage_error(c->command, "the payload is too large; the limit is 32 MiB");
    else if (rc == TROUPE_EINVAL)
        usage_error(c->command, "the method name is longer than 64 bytes");
    else if (rc != 0)
        usage_error(c->command, "%s", troupe_error_text(rc));
    return rc == 0 ? troupe_batch_result(c->batch, 0) : NULL;
}

int connection_show(struct connection *connection, void *args)
{
    const struct troupe_call_result *result = connection_call(connection, args);
    if (result == NULL)
        return EXIT_USAGE;
    output_result(result, connection->common->json);
    return (int)output_exit_code(result);
}

bool parse_entity(const char *command, const char *name, struct troupe_bytes *kind,
                  struct troupe_bytes *id)
{
    const char *why = "";
    if (name_parse(troupe_bytes_of(name), kind, id, &why) == 0)
        return true;
    usage_error(command, "\"%.300s\": %s", name, why);
    return false;
}

bool check_key(const char *command, const struct call_args *args)
{
    if (args->key != NULL && (args->flags & TROUPE_CALL_NO_ID) != 0)
        usage_error(command, "--key cannot be combined with --no-id");
    else if (args->key != NULL &&
             (args->key[0] == '\0' || strlen(args->key) > IDEMPOTENCY_KEY_BYTES_MAX))
        usage_error(command, "--key: expected 1 to %d bytes, such as a UUID",
                    IDEMPOTENCY_KEY_BYTES_MAX);
    else
        return true;
    return false;
}

int ask_back(const char *command, const char *question)
{
    char line[16] = "";
    if (!isatty(STDIN_FILENO))
        return usage_error(command, "cannot ask for confirmation without a terminal: use --yes");
    fprintf(stderr, "%s [y/N] ", question);
    if (fgets(line, sizeof line, stdin) != NULL && (line[0] == 'y' || line[0] == 'Y'))
        return OPTIONS_GO_ON;
    fprintf(stderr, "troupe %s: nothing was done\n", command);
    return EXIT_ANSWERED;
}
