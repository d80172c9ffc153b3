/* The time that a node takes for a signed token which it has not seen before, alone and in this
 * process, beside OpenSSL verifying one signature of a ready digest. The token has the claims of a
 * login service's access token. Timed by the thread's own time. */
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <time.h>

#include "common/jwt/jwt.h"
#include "tools/bench/bench.h"

enum { LAPS = 1000, CHECK_US_MAX = 100, SIGNATURE_BYTES_MAX = 256 };

#define NOW_MS INT64_C(1800000000000)

static const char CLAIMS[] =
    "{\"exp\":1800000300,\"iat\":1800000000,\"jti\":\"6f0a7c0e-51b4-4d0c-9a57-0c1f3a1d8b42\","
    "\"iss\":\"https://login.example/realms/shop\",\"aud\":[\"troupe\",\"account\"],"
    "\"sub\":\"0b9e2f64-7d35-4c8a-b1a0-5e6f7a8b9c0d\",\"azp\":\"pages\","
    "\"realm_access\":{\"roles\":[\"customer\",\"seller\"]},\"scope\":\"openid email profile\","
    "\"email_verified\":true,\"name\":\"Ann Example\",\"email\":\"ann@shop.example\"}";

static const struct jwt_policy POLICY = {.issuers = "https://login.example/realms/shop",
                                         .audiences = "troupe",
                                         .roles_claim = "realm_access.roles",
                                         .claims = "name, email"};

struct jwt_bench {
    struct jwt_keys *keys;
    char token[JWT_TOKEN_BYTES_MAX + 1];
    EVP_PKEY_CTX *bare;
    uint8_t digest[32], signature[SIGNATURE_BYTES_MAX];
    size_t signature_len;
};

static double thread_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static int prepare(struct bench *b, struct jwt_bench *j, const char *algorithm)
{
    char errmsg[JWT_ERRMSG_BYTES];
    struct jwt_pair pair;
    if (jwt_pair_make(&pair, algorithm, errmsg) != 0 ||
        jwt_sign(troupe_bytes_of(pair.private_key), CLAIMS, j->token, errmsg) != 0 ||
        jwt_keys_open(&j->keys, troupe_bytes_of(pair.public_key), errmsg) != 0)
        return bench_fail(b, "%s", errmsg);
    EVP_PKEY *key = algorithm[0] == 'R' ? EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)2048)
                                        : EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    j->bare = key != NULL ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    EVP_PKEY_free(key);
    j->signature_len = sizeof j->signature;
    if (j->bare == NULL || EVP_PKEY_sign_init(j->bare) != 1 ||
        EVP_PKEY_sign(j->bare, j->signature, &j->signature_len, j->digest, sizeof j->digest) != 1 ||
        EVP_PKEY_verify_init(j->bare) != 1)
        return bench_fail(b, "OpenSSL cannot sign");
    return 0;
}

/* Takes both by turns, so that a machine that is busy for a while slows both alike. */
static int measure(struct bench *b, struct jwt_bench *j, struct figure *f)
{
    char refusal[JWT_ERRMSG_BYTES];
    struct jwt_identity who;
    double ours_us = 0, bare_us = 0;
    for (size_t lap = 0; lap < LAPS; lap++) {
        double from_us = thread_us();
        if (jwt_check(j->keys, &POLICY, troupe_bytes_of(j->token), NOW_MS, &who, refusal) != 0)
            return bench_fail(b, "%s", refusal);
        double between_us = thread_us();
        if (EVP_PKEY_verify(j->bare, j->signature, j->signature_len, j->digest, sizeof j->digest) !=
            1)
            return bench_fail(b, "OpenSSL refuses its own signature");
        ours_us += between_us - from_us;
        bare_us += thread_us() - between_us;
    }
    series_add(&f->measured, ours_us / LAPS);
    series_add(&f->limit, bare_us / LAPS);
    return 0;
}

static int bench_algorithm(struct bench *b, const char *algorithm)
{
    struct jwt_bench j = {0};
    struct figure *f = report_add(&b->report, "us", "jwt: a new token, %s", algorithm);
    figure_limit(f, "bare verify");
    figure_target(f, TARGET_AT_MOST, CHECK_US_MAX);
    int rc = prepare(b, &j, algorithm);
    for (uint32_t round = 0; round < b->options->rounds && rc == 0; round++)
        rc = measure(b, &j, f);
    jwt_keys_close(j.keys);
    EVP_PKEY_CTX_free(j.bare);
    return rc;
}

int bench_jwt(struct bench *b)
{
    int rc = bench_algorithm(b, "RS256");
    return rc != 0 ? rc : bench_algorithm(b, "ES256");
}
