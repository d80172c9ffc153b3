/* What an answer says of the store, for each kind of request. What an operation answers in the
 * course of things (a name that is taken, a lease that was lost, a row that the store does not
 * take) says nothing against the store: who asked deals with it. */
#include "node/store/store_impl.h"

static bool is_for_a_row(const struct store_request *request)
{
    return request->refused && ((request->op == STORE_SAVE && request->u.save.rows_n > 1) ||
                                request->op == STORE_TRANSACT);
}

enum store_verdict store__verdict(const struct store_request *request)
{
    switch ((enum troupe_error)request->error) {
    case TROUPE_EUNAVAILABLE:
        return is_for_a_row(request) ? STORE_LOOKS : STORE_AWAY;
    case TROUPE_EOUTCOME:
    case TROUPE_EIO:
    case TROUPE_ETIMEOUT:
        return STORE_AWAY;
    case TROUPE_EFENCED:
        return STORE_WORKS;
    case TROUPE_EBUSY: /* another run has the name */
        return request->op == STORE_REGISTER ? STORE_WORKS : STORE_REFUSES;
    case TROUPE_EREJECTED: /* a row; the save finds out which */
    case TROUPE_EINVAL:
        return store_op_saves(request->op) ? STORE_WORKS : STORE_REFUSES;
    case TROUPE_EVERSION:
    case TROUPE_ENOMEM:
    case TROUPE_ELIMIT:
    case TROUPE_EMALFORMED:
    case TROUPE_ENOTFOUND:
    case TROUPE_ECLOSED:
        return STORE_REFUSES;
    }
    return request->error == 0 ? STORE_WORKS : STORE_REFUSES;
}

const char *store__purpose(enum store_op op)
{
    static const char *const purposes[] = {
#define X(name, role, purpose) purpose,
        STORE_OP_MAP(X)
#undef X
    };
    return purposes[op];
}
