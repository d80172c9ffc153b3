/* See zones.h. Names may come from an application's users, so a path is built only from directory
 * entries. A failure is not cached: newly installed zones work immediately. */
#include "common/os/zones.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAME_BYTES_MAX = 63, FILE_BYTES_MAX = 1 << 20 };

struct zone_file {
    struct zone_file *next;
    unsigned reloads_n; /* when the file was last looked for */
    char name[NAME_BYTES_MAX + 1];
    size_t len;
    uint8_t data[];
};

/* Excludes files that differ between machines or are not IANA zones. */
static bool is_zone_name(const char *name)
{
    static const char *const excluded[] = {"localtime", "posix", "right/"};
    for (size_t i = 0; i < sizeof excluded / sizeof excluded[0]; i++) {
        if (strncasecmp(name, excluded[i], strlen(excluded[i])) == 0)
            return false;
    }
    return strlen(name) <= NAME_BYTES_MAX && strchr(name, '.') == NULL;
}

/* Appends the entry of the folder `path` that has this name in any case. Returns false if there is
 * none. */
static bool descend(char path[PATH_MAX], const char *name, size_t len)
{
    size_t used = strlen(path);
    DIR *dir = used + len + 2 > PATH_MAX ? NULL : opendir(path);
    if (dir == NULL)
        return false;
    for (const struct dirent *e; path[used] == '\0' && (e = readdir(dir)) != NULL;) {
        if (strlen(e->d_name) == len && strncasecmp(e->d_name, name, len) == 0) {
            path[used] = '/';
            memcpy(path + used + 1, e->d_name, len + 1);
        }
    }
    closedir(dir);
    return path[used] != '\0';
}

static struct zone_file *read_file(const char *path)
{
    struct stat info;
    if (stat(path, &info) != 0 || !S_ISREG(info.st_mode) || info.st_size > FILE_BYTES_MAX)
        return NULL;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return NULL;
    struct zone_file *z = calloc(1, sizeof *z + (size_t)info.st_size);
    if (z != NULL)
        z->len = fread(z->data, 1, (size_t)info.st_size, file);
    fclose(file);
    if (z != NULL && z->len == (size_t)info.st_size && z->len >= 4 &&
        memcmp(z->data, "TZif", 4) == 0)
        return z;
    free(z);
    return NULL;
}

/* Reads a zone's file in a folder, and sets `path` to it. */
static struct zone_file *read_in(const char *folder, const char *name, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s", folder);
    for (;;) {
        size_t len = strcspn(name, "/");
        if (!descend(path, name, len))
            return NULL;
        if (name[len] == '\0')
            return read_file(path);
        name += len + 1;
    }
}

/* Returns the folder that tools/bundle fills, or NULL. */
static const char *bundled_folder(char path[PATH_MAX])
{
    static const char relative[] = "/../share/troupe/zoneinfo";
    ssize_t len = readlink("/proc/self/exe", path, PATH_MAX - sizeof relative);
    char *slash = len <= 0 ? NULL : memrchr(path, '/', (size_t)len);
    if (slash == NULL)
        return NULL;
    memcpy(slash, relative, sizeof relative);
    return path;
}

static struct zone_file *read_zone(const char *name, char path[PATH_MAX])
{
    char bundled[PATH_MAX];
    const char *const folders[] = {getenv("TZDIR"), "/usr/share/zoneinfo", bundled_folder(bundled)};
    struct zone_file *z = NULL;
    for (size_t i = 0; z == NULL && i < sizeof folders / sizeof folders[0]; i++) {
        if (folders[i] != NULL)
            z = read_in(folders[i], name, path);
    }
    if (z != NULL)
        snprintf(z->name, sizeof z->name, "%s", name);
    return z;
}

struct troupe_bytes zones_find(void *zones, const char *name)
{
    struct zones *all = zones;
    struct zone_file **at = &all->files, *fresh = NULL;
    unsigned reloads_n = atomic_load(&all->reloads_n);
    while (*at != NULL && strcasecmp((*at)->name, name) != 0)
        at = &(*at)->next;
    if (*at == NULL ? is_zone_name(name) : (*at)->reloads_n != reloads_n)
        fresh = read_zone(name, (char[PATH_MAX]){0});
    if (fresh != NULL) {
        fresh->next = *at == NULL ? NULL : (*at)->next;
        free(*at);
        *at = fresh;
    }
    if (*at == NULL)
        return troupe_bytes(NULL, 0);
    (*at)->reloads_n = reloads_n;
    return troupe_bytes((*at)->data, (*at)->len);
}

bool zones_path(const char *name, char path[PATH_MAX])
{
    struct zone_file *z = is_zone_name(name) ? read_zone(name, path) : NULL;
    bool found = z != NULL;
    free(z);
    return found;
}

void zones_reload(struct zones *zones)
{
    atomic_fetch_add(&zones->reloads_n, 1);
}

void zones_close(struct zones *zones)
{
    while (zones->files != NULL) {
        struct zone_file *z = zones->files;
        zones->files = z->next;
        free(z);
    }
}
