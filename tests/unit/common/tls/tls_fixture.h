/* Files for TLS in a directory of their own: two CAs, nodes and users of clusters, secrets. */
#ifndef TROUPE_TESTS_UNIT_COMMON_TLS_TLS_FIXTURE_H
#define TROUPE_TESTS_UNIT_COMMON_TLS_TLS_FIXTURE_H

#include "common/tls/context.h"
#include "common/tls/mint.h"

enum { TLS_FIXTURE_PATH_BYTES = 128 };

/* Makes the directory, with ca, other-ca. */
void tls_fixture_open(void);
void tls_fixture_close(void);

/* The file of that name there; valid for the next 16 calls. */
const char *tls_file(const char *name);
/* NAME.pem and NAME.key, signed by CA.pem, for a URI, valid from and to seconds from now. */
void tls_make(const char *ca, const char *name, const char *uri, int64_t from_s, int64_t to_s);
/* Adds NAME.pem of that CA to the list of revoked certificates in the file `list`. */
void tls_take_back(const char *ca, const char *name, const char *list);
/* A file with these bytes, which only we may read. */
void tls_write(const char *name, const char *text);

/* Certificate NAME with the CA; name NULL: only the CA. */
struct tls_options tls_options_of(const char *ca, const char *name);
struct tls_context *tls_context_of(const struct tls_options *options);

#endif
