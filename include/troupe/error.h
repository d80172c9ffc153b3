/* Error codes. Functions return 0 for success or one of these negative codes. One X-macro defines
 * the enum, names and descriptions, like libuv's UV_ERRNO_MAP. A code identifies the class of
 * failure; objects that do I/O also keep details in an errmsg. */
#ifndef TROUPE_ERROR_H
#define TROUPE_ERROR_H

#ifdef __cplusplus
extern "C" {
#endif

#define TROUPE_ERROR_MAP(X)                                                                        \
    X(ENOMEM, -1, "out of memory")                                                                 \
    X(EINVAL, -2, "invalid argument")                                                              \
    X(ELIMIT, -3, "limit exceeded")                                                                \
    X(EMALFORMED, -4, "malformed input")                                                           \
    X(ENOTFOUND, -5, "not found")                                                                  \
    X(EBUSY, -6, "in use")                                                                         \
    X(ECLOSED, -7, "closed")                                                                       \
    X(ETIMEOUT, -8, "timed out")                                                                   \
    X(EIO, -9, "input/output error")                                                               \
    X(EUNAVAILABLE, -10, "the store cannot be reached; nothing was changed")                       \
    X(EOUTCOME, -11, "the connection broke during commit: outcome unknown")                        \
    X(EREJECTED, -12, "the store rejected the data")                                               \
    X(EVERSION, -13, "incompatible version")                                                       \
    X(EFENCED, -14, "the lease was lost")

enum troupe_error {
#define X(name, number, text) TROUPE_##name = number,
    TROUPE_ERROR_MAP(X)
#undef X
};

/* Returns the code's name as a static string: "EBUSY" for TROUPE_EBUSY, "OK" for 0, or "E?" if
 * unknown. */
__attribute__((visibility("default"))) const char *troupe_error_name(int code);
/* Returns the code's description as a static string. */
__attribute__((visibility("default"))) const char *troupe_error_text(int code);

#ifdef __cplusplus
}
#endif

#endif
