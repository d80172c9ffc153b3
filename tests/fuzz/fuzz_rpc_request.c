/* A request frame from anybody: the codec and protobuf-c accept the same frames and read the same
 * out of them, and a full arena is an error. */
#include "common/base/invariant.h"
#include "proto/transaction.h"
#include "tests/unit/proto/rpc_oracle.h"
#include "troupe/error.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_small_arena(struct troupe_bytes frame)
{
    struct arena arena;
    struct rpc_request request;
    const char *why = NULL;
    arena_init(&arena, 64, 1024);
    int rc = rpc_request_decode(&arena, frame, &request, &why);
    INVARIANT(rc == 0 || rc == TROUPE_ELIMIT || rc == TROUPE_ENOMEM || rc == TROUPE_EMALFORMED);
    INVARIANT(rc == 0 || why != NULL);
    INVARIANT(rc != 0 || (request.timeout_ms >= 1 && request.timeout_ms <= RPC_TIMEOUT_MS_MAX));
    arena_close(&arena);
}

/* As the payload of a transaction, the frame has the same calls for the ACL as for the decoder. */
static void check_transaction(struct troupe_bytes frame)
{
    struct arena arena;
    struct rpc_request request;
    struct rpc_transaction t;
    const char *why;
    arena_init(&arena, 0, 0);
    bool decoded = rpc_request_decode(&arena, frame, &request, &why) == 0;
    rpc_transaction_open(&(struct rpc_call){.payload = frame}, &t);
    INVARIANT(t.calls_n ==
              (decoded && request.calls_n <= RPC_TRANSACTION_CALLS_MAX ? request.calls_n : 0));
    for (size_t i = 0; i < t.calls_n; i++)
        INVARIANT(troupe_bytes_equal(t.calls[i].kind, request.calls[i].kind) &&
                  troupe_bytes_equal(t.calls[i].id, request.calls[i].id) &&
                  troupe_bytes_equal(t.calls[i].method, request.calls[i].method));
    arena_close(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    INVARIANT(rpc_oracle_request(troupe_bytes(data, size)) == NULL);
    check_small_arena(troupe_bytes(data, size));
    check_transaction(troupe_bytes(data, size));
    return 0;
}
