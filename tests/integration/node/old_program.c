/* A client program that runs with the libtroupe of the previous release and with the current one.
 * The program adds 5 to counter/old, reads it, and prints both answers. */
#include <stdio.h>

#include <troupe/client.h>

static void add(struct troupe_batch *batch, const char *method, const char *json)
{
    troupe_batch_add(batch, troupe_bytes_of("counter"), troupe_bytes_of("old"),
                     troupe_bytes_of(method), troupe_bytes_of(json), TROUPE_ACK_DURABLE,
                     TROUPE_CALL_JSON);
}

static int print(const struct troupe_batch *batch)
{
    for (size_t i = 0; i < troupe_batch_count(batch); i++) {
        const struct troupe_call_result *r = troupe_batch_result(batch, i);
        struct troupe_bytes text = r->status == TROUPE_OK ? r->payload : r->message;
        printf("%s %.*s\n", troupe_status_name(r->status), (int)text.len, (const char *)text.data);
    }
    return 0;
}

int main(int argc, char **argv)
{
    struct troupe_client_options options = {.addresses = argv[1], .timeout_ms = 20000};
    struct troupe_client *client;
    char errmsg[256];
    int rc = troupe_client_open(&client, &options, errmsg, sizeof errmsg);
    if (rc != 0) {
        printf("%s: %s\n", troupe_error_name(rc), errmsg);
        return 2;
    }
    struct troupe_batch *batch = troupe_batch_new(client);
    add(batch, "incr", "{\"by\": 5}");
    add(batch, "read", "");
    rc = troupe_batch_send_wait(batch, 0);
    rc = rc != 0 ? 1 : print(batch);
    troupe_batch_free(batch);
    troupe_client_close(client);
    return rc;
}
