/* A login service of the tests' own, on OpenSSL alone, so that libcjose is not held against itself.
 * In all JSON that it is given, ' stands for ". */
#ifndef TROUPE_TESTS_UNIT_COMMON_JWT_ISSUER_H
#define TROUPE_TESTS_UNIT_COMMON_JWT_ISSUER_H

#include <openssl/evp.h>

enum { ISSUER_TEXT_BYTES = 20000 };

struct issuer_text {
    char text[ISSUER_TEXT_BYTES];
};

/* Returns the text with " for each '. */
__attribute__((format(printf, 1, 2))) struct issuer_text issuer_json(const char *format, ...);
/* Returns the public JWK, with more members before its own: "'kid':'a',". */
struct issuer_text issuer_jwk(EVP_PKEY *key, const char *members);
/* Returns a token that is signed by that algorithm, whatever the header says. */
struct issuer_text issuer_token(EVP_PKEY *key, const char *algorithm, const char *header,
                                const char *claims);

#endif
