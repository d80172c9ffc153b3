/* troupe token key, and withdraw: a folder with the private key that signs, and the set of public
 * keys that nodes read.
 *
 * The set is written before the key, and each file is replaced at once, so that no node reads half
 * a set, and no token is signed by a key that the set lacks. The folder is locked meanwhile, or of
 * two commands one would undo the other. A private key is never lost: the earlier one stays under
 * its id. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/os/text_file.h"
#include "tools/cli/common/options.h"
#include "tools/cli/security/token.h"

enum { FILE_BYTES = 300, DIR_BYTES_MAX = PATH_MAX - 2 * FILE_BYTES };

struct folder {
    const char *dir; /* NULL: the present one */
    int lock;
    char key[PATH_MAX], set[PATH_MAX];
    json_t *json, *keys; /* the set, and its list */
};

static void path_in(char path[PATH_MAX], const char *dir, const char *file)
{
    bool joined = dir == NULL || dir[strlen(dir) - 1] == '/';
    snprintf(path, PATH_MAX, "%s%s%s", dir != NULL ? dir : "", joined ? "" : "/", file);
}

static int fail_at(const char *path)
{
    return token_fail("%s: %s", path, strerror(errno));
}

static bool lacks(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Reads a set that nodes would take, with all that is in it. */
static int read_set(struct folder *f)
{
    char errmsg[TEXT_FILE_ERRMSG_BYTES], why[JWT_ERRMSG_BYTES], *text = NULL;
    struct jwt_keys *keys = NULL;
    if (text_file_read(f->set, JWT_KEYS_FILE_BYTES_MAX, &text, errmsg) != 0)
        return token_fail("%s", errmsg);
    int rc = jwt_keys_open(&keys, troupe_bytes_of(text), why);
    jwt_keys_close(keys);
    f->json = json_loads(text, 0, NULL);
    free(text);
    if (rc != 0)
        return token_fail("%s: %s", f->set, why);
    if (json_object_get(f->json, "keys") == NULL && f->json != NULL)
        f->json = json_pack(json_is_array(f->json) ? "{so}" : "{s[o]}", "keys", f->json);
    return 0;
}

static int folder_open(struct folder *f, const char *dir, bool may_make)
{
    *f = (struct folder){.dir = dir != NULL && dir[0] != 0 ? dir : NULL, .lock = -1};
    dir = f->dir != NULL ? dir : ".";
    if (strlen(dir) > DIR_BYTES_MAX)
        return usage_error("token", "--dir has more than %d bytes", DIR_BYTES_MAX);
    path_in(f->key, f->dir, TOKEN_KEY_FILE);
    path_in(f->set, f->dir, TOKEN_SET_FILE);
    if (may_make && mkdir(dir, 0755) != 0 && errno != EEXIST)
        return fail_at(dir);
    f->lock = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (f->lock < 0)
        return fail_at(dir);
    flock(f->lock, LOCK_EX); /* where a file system has no locks, keys are made all the same */
    int rc = 0;
    if (may_make && lacks(f->set))
        f->json = json_pack("{s[]}", "keys");
    else
        rc = read_set(f);
    f->keys = json_object_get(f->json, "keys");
    if (rc == 0 && !json_is_array(f->keys))
        return token_fail("%s: expected plain JSON of the form {\"keys\": [...]}", f->set);
    return rc;
}

static void folder_close(struct folder *f)
{
    json_decref(f->json);
    if (f->lock >= 0)
        close(f->lock);
}

static int replace(const char *path, const char *text, mode_t mode)
{
    char draft[PATH_MAX + 8];
    snprintf(draft, sizeof draft, "%s.XXXXXX", path);
    int fd = mkostemp(draft, O_CLOEXEC);
    if (fd < 0)
        return fail_at(path);
    bool whole = dprintf(fd, "%s\n", text) > 0 && fchmod(fd, mode) == 0 && fsync(fd) == 0;
    whole = close(fd) == 0 && whole && rename(draft, path) == 0;
    int rc = whole ? 0 : fail_at(path);
    if (!whole)
        unlink(draft);
    return rc;
}

static int write_set(const struct folder *f)
{
    char *text = json_dumps(f->json, JSON_INDENT(2));
    int rc = text != NULL ? replace(f->set, text, 0644) : token_fail("out of memory");
    free(text);
    return rc;
}

static const char *id_of(const json_t *key)
{
    const char *id = json_string_value(json_object_get(key, "kid"));
    return id != NULL ? id : "";
}

/* Tells the id of the key that signs. False: there is none, or none that can name a file. */
static bool signer_id(const struct folder *f, char id[JWT_KEY_ID_BYTES_MAX + 1])
{
    char errmsg[TEXT_FILE_ERRMSG_BYTES], *text = NULL;
    json_t *key = NULL;
    if (text_file_read(f->key, JWT_KEYS_FILE_BYTES_MAX, &text, errmsg) == 0)
        key = json_loads(text, 0, NULL);
    snprintf(id, JWT_KEY_ID_BYTES_MAX + 1, "%s", id_of(key));
    json_decref(key);
    free(text);
    return id[0] != 0 && strchr(id, '/') == NULL;
}

/* Gives the key that has signed so far a second name, and tells its id; "" if there is none. */
static int keep_earlier(const struct folder *f, char id[JWT_KEY_ID_BYTES_MAX + 1],
                        char path[PATH_MAX])
{
    char file[FILE_BYTES], errmsg[TEXT_FILE_ERRMSG_BYTES], *text = NULL;
    if (lacks(f->key))
        return 0;
    if (text_file_read(f->key, JWT_KEYS_FILE_BYTES_MAX, &text, errmsg) != 0)
        return token_fail("%s", errmsg);
    int rc = 0;
    if (signer_id(f, id)) {
        snprintf(file, sizeof file, "jwt-%s.key", id);
        path_in(path, f->dir, file);
        rc = replace(path, text_trim(text), 0600);
    } else {
        rc = token_fail("%s exists and is not a key from this command: move it first", f->key);
    }
    free(text);
    return rc;
}

static int add_pair(struct folder *f, const struct jwt_pair *pair)
{
    char earlier[JWT_KEY_ID_BYTES_MAX + 1] = "", earlier_path[PATH_MAX];
    if (json_array_size(f->keys) >= JWT_KEYS_MAX)
        return token_fail("%s has the maximum of %d keys: remove one with troupe token withdraw",
                          f->set, JWT_KEYS_MAX);
    if (json_array_append_new(f->keys, json_loads(pair->public_key, 0, NULL)) != 0)
        return token_fail("out of memory");
    int rc = keep_earlier(f, earlier, earlier_path);
    if (rc == 0)
        rc = write_set(f);
    if (rc == 0)
        rc = replace(f->key, pair->private_key, 0600);
    if (rc != 0)
        return rc;
    printf("%s: the private key %s, for troupe token sign\n", f->key, pair->id);
    if (earlier[0] == 0)
        printf("%s: for the nodes: --jwt-keys %s --jwt-issuer " TOKEN_PARTY
               " --jwt-audience " TOKEN_PARTY "\n",
               f->set, f->set);
    else
        printf("%s: %zu keys now. Copy it to the nodes before you sign with the new key\n"
               "%s: the previous key. When its tokens have expired, run: troupe token withdraw "
               "%s%s%s\n",
               f->set, json_array_size(f->keys), earlier_path, earlier,
               f->dir != NULL ? " --dir " : "", f->dir != NULL ? f->dir : "");
    return 0;
}

int token_key(const char *dir, const char *algorithm)
{
    char errmsg[JWT_ERRMSG_BYTES];
    struct jwt_pair pair;
    struct folder f;
    if (jwt_pair_make(&pair, algorithm, errmsg) != 0)
        return usage_error("token", "--alg: %s", errmsg);
    int rc = folder_open(&f, dir, true);
    if (rc == 0)
        rc = add_pair(&f, &pair);
    folder_close(&f);
    return rc;
}

static int say_keys(const struct folder *f, const char *id, const char *signer)
{
    if (id == NULL)
        token_fail("a key id is required: troupe token withdraw KEY-ID. %s has:", f->set);
    else
        token_fail("%s has no key \"%.255s\". It has:", f->set, id);
    for (size_t i = 0; i < json_array_size(f->keys); i++) {
        const char *other = id_of(json_array_get(f->keys, i));
        fprintf(stderr, "  %s%s\n", other[0] != 0 ? other : "\"\"",
                other[0] != 0 && strcmp(other, signer) == 0 ? " (current signing key)" : "");
    }
    if (json_array_size(f->keys) == 0)
        fprintf(stderr, "  none\n");
    return id == NULL ? EXIT_USAGE : EXIT_ANSWERED;
}

static int remove_key(struct folder *f, const char *id)
{
    char signer[JWT_KEY_ID_BYTES_MAX + 1];
    size_t before = json_array_size(f->keys);
    bool signs = signer_id(f, signer) && id != NULL && strcmp(signer, id) == 0;
    for (size_t i = before; id != NULL && i-- > 0;)
        if (strcmp(id_of(json_array_get(f->keys, i)), id) == 0)
            json_array_remove(f->keys, i);
    if (json_array_size(f->keys) == before)
        return say_keys(f, id, signer);
    int rc = write_set(f);
    if (rc == 0)
        printf("%s: removed the key %s. Copy the file to the nodes so that they reject this key's "
               "tokens\n",
               f->set, id);
    if (rc == 0 && signs)
        printf("%s holds the withdrawn key: create a new one with troupe token key\n", f->key);
    return rc;
}

int token_withdraw(const char *dir, const char *id)
{
    struct folder f;
    int rc = folder_open(&f, dir, false);
    if (rc == 0)
        rc = remove_key(&f, id);
    folder_close(&f);
    return rc;
}
