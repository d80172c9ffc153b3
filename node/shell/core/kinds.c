/* See kinds.h. */
#include "node/shell/core/kinds.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "troupe/error.h"

/* Where the file is: the name as it is, or the first place that has it. */
static void locate(const char *name, char path[PATH_MAX])
{
    static const char *const places[] = {"", "/../lib", "/../lib/troupe"};
    char self[PATH_MAX] = "";
    snprintf(path, PATH_MAX, "%s%s", strchr(name, '/') == NULL ? "./" : "", name);
    if (strchr(name, '/') != NULL || access(path, R_OK) == 0)
        return;
    ssize_t len = readlink("/proc/self/exe", self, sizeof self - 1);
    char *slash = len > 0 ? strrchr(self, '/') : NULL;
    if (slash == NULL)
        return;
    *slash = '\0';
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        char found[PATH_MAX];
        int n = snprintf(found, sizeof found, "%s%s/%s", self, places[i], name);
        if (n > 0 && (size_t)n < sizeof found && access(found, R_OK) == 0) {
            memcpy(path, found, (size_t)n + 1);
            return;
        }
    }
}

static int fail_full(char errmsg[KINDS_ERRMSG_BYTES])
{
    snprintf(errmsg, KINDS_ERRMSG_BYTES, "more than %d kinds", KINDS_LOADED_MAX);
    return TROUPE_ELIMIT;
}

static uint32_t hash_file(const char *path)
{
    uint8_t block[16 << 10];
    uint64_t hash = 0;
    FILE *file = fopen(path, "rbe");
    if (file == NULL)
        return 0;
    for (size_t len = sizeof block; len == sizeof block;) {
        len = fread(block, 1, sizeof block, file);
        hash = worker_hash(hash, troupe_bytes(block, len));
    }
    fclose(file);
    return (uint32_t)hash;
}

uint32_t kinds_code_of(void *kinds, const struct troupe_kind *def)
{
    const struct kinds *loaded = kinds;
    for (size_t i = 0; i < loaded->n; i++) {
        if (loaded->all[i] == def)
            return loaded->codes[i];
    }
    return 0;
}

static int load_one(struct kinds *kinds, const char *name, char errmsg[KINDS_ERRMSG_BYTES])
{
    char path[PATH_MAX];
    union { /* the only portable way from an object to a function pointer */
        void *object;
        const struct troupe_plugin *(*function)(void);
    } entry;
    locate(name, path);
    if (access(path, R_OK) != 0) {
        snprintf(errmsg, KINDS_ERRMSG_BYTES,
                 "there is no file '%s' in the current directory or next to troupe-node; specify "
                 "its path",
                 name);
        return TROUPE_ENOTFOUND;
    }
    void *object = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (object == NULL) {
        snprintf(errmsg, KINDS_ERRMSG_BYTES, "%.300s cannot be loaded: %.150s", path, dlerror());
        return TROUPE_EINVAL;
    }
    entry.object = dlsym(object, "troupe_plugin");
    const struct troupe_plugin *plugin = entry.object == NULL ? NULL : entry.function();
    if (plugin == NULL) {
        snprintf(errmsg, KINDS_ERRMSG_BYTES,
                 "%.300s exports no troupe_plugin: it is not a Troupe plugin", path);
        return TROUPE_EINVAL;
    }
    if (plugin->abi != TROUPE_ENTITY_ABI) {
        snprintf(errmsg, KINDS_ERRMSG_BYTES,
                 "%.300s was built for interface %u, but this node supports only %d: rebuild it",
                 path, plugin->abi, TROUPE_ENTITY_ABI);
        return TROUPE_EVERSION;
    }
    uint32_t code = hash_file(path);
    for (size_t i = 0; i < plugin->kinds_n; i++) {
        if (kinds->n == KINDS_LOADED_MAX)
            return fail_full(errmsg);
        kinds->objects[kinds->n] = object;
        kinds->codes[kinds->n] = code;
        kinds->versions[kinds->n] = plugin->version;
        kinds->all[kinds->n++] = plugin->kinds[i];
    }
    return 0;
}

/* Loads an item of the list: FILE, or NAME=FILE. A file may have "=" in its own name. */
static int load_item(struct kinds *kinds, char *item, char errmsg[KINDS_ERRMSG_BYTES])
{
    char path[PATH_MAX];
    char *equals = item + strcspn(item, "=/");
    locate(item, path);
    if (*equals != '=' || access(path, R_OK) == 0)
        return load_one(kinds, item, errmsg);
    const char *file = equals + 1 + strspn(equals + 1, " "), *why = "";
    while (equals > item && equals[-1] == ' ')
        equals--;
    *equals = '\0';
    if (name_check_kind(troupe_bytes_of(item), &why) != 0 || item[0] == '$') {
        snprintf(errmsg, KINDS_ERRMSG_BYTES,
                 "'%.100s' is not a valid name for the kind of %.200s: use up to 63 characters "
                 "from a-z, 0-9 and _, starting with a letter",
                 item, file);
        return TROUPE_EINVAL;
    }
    size_t at = kinds->n;
    int rc = load_one(kinds, file, errmsg);
    if (rc != 0)
        return rc;
    if (kinds->n != at + 1 || kinds->all[at] == NULL) {
        snprintf(
            errmsg, KINDS_ERRMSG_BYTES,
            "%.300s has %zu kinds, but only a single-kind plugin can be renamed: remove '%.63s='",
            file, kinds->n - at, item);
        return TROUPE_EINVAL;
    }
    struct troupe_kind named = *kinds->all[at];
    snprintf(kinds->names[at], sizeof kinds->names[at], "%s", item);
    named.name = kinds->names[at];
    kinds->renamed[at] = named;
    kinds->all[at] = &kinds->renamed[at];
    return 0;
}

int kinds_load(struct kinds *kinds, const char *files, char errmsg[KINDS_ERRMSG_BYTES])
{
    char list[4096], *rest = list;
    *kinds = (struct kinds){0};
    if (strlen(files) >= sizeof list) {
        snprintf(errmsg, KINDS_ERRMSG_BYTES, "the list is too long");
        return TROUPE_ELIMIT;
    }
    memcpy(list, files, strlen(files) + 1);
    for (char *name; (name = strsep(&rest, ",")) != NULL;) {
        name += strspn(name, " ");
        int rc = *name == '\0' ? 0 : load_item(kinds, name, errmsg);
        if (rc != 0)
            return rc;
    }
    return 0;
}

int kinds_add_worker(struct kinds *kinds, const struct worker_hello *hello,
                     char errmsg[KINDS_ERRMSG_BYTES])
{
    for (size_t i = 0; i < hello->kinds_n; i++) {
        if (kinds->n == KINDS_LOADED_MAX)
            return fail_full(errmsg);
        kinds->versions[kinds->n] = hello->code;
        kinds->all[kinds->n++] = &hello->kinds[i].kind;
    }
    return 0;
}
