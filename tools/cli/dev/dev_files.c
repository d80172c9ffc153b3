/* Sees by names, times and sizes whether files have changed. Looking again is the way that works
 * everywhere: folders that a container or another machine shares tell no news. */
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/name.h"
#include "common/base/text.h"
#include "tools/cli/dev/dev.h"

bool dev_has_ending(const char *name, const char *const *endings)
{
    size_t len = strlen(name);
    for (; *endings != NULL; endings++) {
        size_t n = strlen(*endings);
        if (len > n && strcmp(name + len - n, *endings) == 0)
            return true;
    }
    return false;
}

/* An environment that `python3 -m venv` has made has thousands of files, which nobody edits. */
static bool is_passed_over(const FTSENT *folder)
{
    char mark[4096];
    if (folder->fts_level == 0)
        return false;
    if (folder->fts_name[0] == '.' || strcmp(folder->fts_name, "__pycache__") == 0 ||
        strcmp(folder->fts_name, "node_modules") == 0)
        return true;
    snprintf(mark, sizeof mark, "%s/pyvenv.cfg", folder->fts_path);
    return access(mark, F_OK) == 0;
}

uint64_t dev_file_version(const char *path)
{
    struct stat s;
    char text[4096 + 64];
    if (stat(path, &s) != 0)
        return 0;
    snprintf(text, sizeof text, "%lld.%09ld %lld %s", (long long)s.st_mtim.tv_sec,
             s.st_mtim.tv_nsec, (long long)s.st_size, path);
    return name_text_hash(troupe_bytes_of(text));
}

static bool is_main_file(const FTSENT *e, const char *file)
{
    if (file == NULL || e->fts_level != 1)
        return false;
    const char *slash = strrchr(file, '/');
    return strcmp(e->fts_name, slash == NULL ? file : slash + 1) == 0;
}

/* Reads each file once. Otherwise a save between two reads would count as two changes. */
uint64_t dev_files_version(const char *folder, const char *file, const char *const *endings)
{
    char top[4096];
    char *const tops[] = {top, NULL};
    uint64_t sum = file == NULL ? 0 : dev_file_version(file);
    snprintf(top, sizeof top, "%s", folder);
    FTS *tree = fts_open(tops, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_NOSTAT, NULL);
    FTSENT *e;
    for (int n = 0; tree != NULL && n < DEV_FILES_MAX && (e = fts_read(tree)) != NULL; n++) {
        if (e->fts_info == FTS_D && is_passed_over(e))
            fts_set(tree, e, FTS_SKIP);
        else if (e->fts_info != FTS_D && e->fts_info != FTS_DP && !is_main_file(e, file) &&
                 (endings == NULL || dev_has_ending(e->fts_name, endings)))
            sum += dev_file_version(e->fts_path); /* in whatever order they come */
    }
    if (tree != NULL)
        fts_close(tree);
    return sum;
}

static bool has_text(const char *path, const char *text)
{
    char *line = NULL;
    size_t size = 0;
    bool found = false;
    FILE *file = fopen(path, "re");
    while (file != NULL && !found && getline(&line, &size, file) >= 0)
        found = strstr(line, text) != NULL;
    free(line);
    if (file != NULL)
        fclose(file);
    return found;
}

bool dev_pages_import_client(const char *folder)
{
    static const char *const endings[] = {".html", ".js", ".mjs", NULL};
    char top[4096];
    char *const tops[] = {top, NULL};
    bool imports = false, has_map = false;
    snprintf(top, sizeof top, "%s", folder);
    FTS *tree = fts_open(tops, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    FTSENT *e;
    for (int n = 0; tree != NULL && n < DEV_FILES_MAX && (e = fts_read(tree)) != NULL; n++) {
        if (e->fts_info == FTS_D && is_passed_over(e))
            fts_set(tree, e, FTS_SKIP);
        if (e->fts_info != FTS_F || !dev_has_ending(e->fts_name, endings))
            continue;
        imports |= has_text(e->fts_path, "\"troupe/browser\"") ||
                   has_text(e->fts_path, "'troupe/browser'");
        has_map |= has_text(e->fts_path, "importmap");
    }
    if (tree != NULL)
        fts_close(tree);
    return imports && !has_map;
}

uint64_t dev_plugins_version(const struct option_texts *kinds)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < kinds->n; i++) {
        char list[4096], *rest = list;
        snprintf(list, sizeof list, "%s", kinds->all[i]);
        for (char *item; (item = strsep(&rest, ",")) != NULL;) {
            size_t name_len = strcspn(item, "=/"); /* NAME=FILE */
            sum += dev_file_version(text_trim(item[name_len] == '=' ? item + name_len + 1 : item));
        }
    }
    return sum;
}
