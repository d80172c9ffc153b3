/* See http_get.h. */
#include "common/jwt/http_get.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/system_ca.h"
#include "common/jwt/jwt_impl.h"

#define LIBRARY "libcurl.so.4"

static struct {
    bool is_loaded;
    CURLcode (*global_init)(long);
    CURL *(*init)(void);
    CURLcode (*setopt)(CURL *, CURLoption, ...);
    CURLcode (*perform)(CURL *);
    CURLcode (*getinfo)(CURL *, CURLINFO, ...);
    const char *(*strerror)(CURLcode);
    void (*cleanup)(CURL *);
} curl;

struct transfer {
    char *body; /* has room for the limit and a final zero */
    size_t len;
    const atomic_bool *cancel;
    char error[CURL_ERROR_SIZE];
};

static bool find(void *library, const char *name, void *function)
{
    void *address = dlsym(library, name);
    memcpy(function, (const void *)&address, sizeof address);
    return address != NULL;
}

static void load(void)
{
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    curl.is_loaded = library != NULL && find(library, "curl_global_init", &curl.global_init) &&
                     find(library, "curl_easy_init", &curl.init) &&
                     find(library, "curl_easy_setopt", &curl.setopt) &&
                     find(library, "curl_easy_perform", &curl.perform) &&
                     find(library, "curl_easy_getinfo", &curl.getinfo) &&
                     find(library, "curl_easy_strerror", &curl.strerror) &&
                     find(library, "curl_easy_cleanup", &curl.cleanup) &&
                     curl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

int jwt__http_load(char errmsg[JWT_ERRMSG_BYTES])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load);
    if (curl.is_loaded)
        return 0;
    return jwt__fail(errmsg, TROUPE_EINVAL,
                     "downloading jwt-keys needs " LIBRARY ": install the package libcurl4");
}

bool jwt__is_plain_http(const char *url)
{
    return strncasecmp(url, "http://", strlen("http://")) == 0;
}

static size_t on_data(const char *data, size_t size, size_t n, void *transfer)
{
    struct transfer *t = transfer;
    if (size * n > JWT_KEYS_FILE_BYTES_MAX - t->len)
        return 0;
    memcpy(t->body + t->len, data, size * n);
    t->len += size * n;
    return size * n;
}

static int on_progress(void *transfer, curl_off_t to_receive, curl_off_t received,
                       curl_off_t to_send, curl_off_t sent)
{
    (void)to_receive, (void)received, (void)to_send, (void)sent;
    return atomic_load(((struct transfer *)transfer)->cancel);
}

/* Returns the file of the system's CA certificates, or NULL. */
static const char *system_ca(void)
{
    const char *const paths[] = {getenv("SSL_CERT_FILE"), SYSTEM_CA_FILES};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (paths[i] != NULL && access(paths[i], R_OK) == 0)
            return paths[i];
    return NULL;
}

static void set_options(CURL *request, const char *url, const char *ca, struct transfer *t)
{
    curl.setopt(request, CURLOPT_URL, url);
    curl.setopt(request, CURLOPT_USERAGENT, "troupe"); /* some firewalls require one */
    curl.setopt(request, CURLOPT_ACCEPT_ENCODING, "");
    curl.setopt(request, CURLOPT_TIMEOUT_MS, (long)JWT_DOWNLOAD_MS);
    curl.setopt(request, CURLOPT_NOSIGNAL, 1L);
    curl.setopt(request, CURLOPT_ERRORBUFFER, t->error);
    curl.setopt(request, CURLOPT_WRITEFUNCTION, on_data);
    curl.setopt(request, CURLOPT_WRITEDATA, t);
    curl.setopt(request, CURLOPT_NOPROGRESS, 0L);
    curl.setopt(request, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.setopt(request, CURLOPT_XFERINFODATA, t);
    if (jwt__is_plain_http(url)) /* a proxy would take the request off this machine */
        curl.setopt(request, CURLOPT_NOPROXY, "*");
    if (ca != NULL && ca[0] != 0)
        curl.setopt(request, CURLOPT_CAPATH, NULL);
    else
        ca = system_ca();
    if (ca != NULL)
        curl.setopt(request, CURLOPT_CAINFO, ca);
}

static int perform(CURL *request, const char *url, const struct transfer *t,
                   char errmsg[JWT_ERRMSG_BYTES])
{
    long status = 0;
    CURLcode code = curl.perform(request);
    curl.getinfo(request, CURLINFO_RESPONSE_CODE, &status);
    if (code == CURLE_WRITE_ERROR)
        return jwt__fail(errmsg, TROUPE_EUNAVAILABLE,
                         "cannot download %s: the response has more than %d bytes", SHOW(url),
                         JWT_KEYS_FILE_BYTES_MAX);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return jwt__fail(errmsg, TROUPE_EUNAVAILABLE,
                         "cannot download %s: %s. For a private CA, set jwt-ca", SHOW(url),
                         SHOW(t->error));
    if (code != CURLE_OK)
        return jwt__fail(errmsg, TROUPE_EUNAVAILABLE, "cannot download %s: %s", SHOW(url),
                         curl.strerror(code));
    if (status != 200)
        return jwt__fail(
            errmsg, TROUPE_EUNAVAILABLE, "cannot download %s: HTTP status %ld%s", SHOW(url), status,
            status / 100 == 3 ? ". Redirects are not followed: set jwt-keys to the final URL" : "");
    return 0;
}

int jwt__http_get(const char *url, const char *ca, const atomic_bool *cancel, char **text,
                  char errmsg[JWT_ERRMSG_BYTES])
{
    struct transfer t = {.body = calloc(1, JWT_KEYS_FILE_BYTES_MAX + 1), .cancel = cancel};
    CURL *request = t.body != NULL ? curl.init() : NULL;
    if (request == NULL) {
        free(t.body);
        return jwt__fail(errmsg, TROUPE_ENOMEM, "out of memory");
    }
    set_options(request, url, ca, &t);
    int rc = perform(request, url, &t, errmsg);
    curl.cleanup(request);
    if (rc == 0)
        *text = t.body;
    else
        free(t.body);
    return rc;
}
