/* Keeps the server's code out of the pages. A compiler that writes to `dist` would otherwise
 * publish the kinds, with any secret in them. Such a file shows by its import of the SDK: pages
 * import only troupe/browser and troupe/react. */
#include <ctype.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/deploy/start.h"
#include "tools/cli/dev/dev.h"

static bool is_name_part(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '$';
}

static bool ends_with_word(const char *line, const char *end, const char *word)
{
    size_t len = strlen(word), room = (size_t)(end - line);
    return room >= len && memcmp(end - len, word, len) == 0 &&
           (room == len || !is_name_part(*(end - len - 1)));
}

/* Returns whether `from`, `import` or `require` precedes the quote. Bundlers write `__require`. */
static bool is_imported(const char *line, const char *quote)
{
    const char *end = quote;
    while (end > line && (end[-1] == ' ' || end[-1] == '('))
        end--;
    return ends_with_word(line, end, "from") || ends_with_word(line, end, "import") ||
           ends_with_word(line, end, "require") || ends_with_word(line, end, "__require");
}

static bool is_javascript_import(const char *line)
{
    static const char *const modules[] = {"troupe", "troupe/test", "troupe/register"};
    const char *first = line + strspn(line, " \t");
    if (strncmp(first, "import type ", 12) == 0 || strncmp(first, "* ", 2) == 0 ||
        strncmp(first, "//", 2) == 0)
        return false;
    for (const char *at = line; (at = strstr(at, "troupe")) != NULL; at++) {
        if (at == line || strchr("\"'`", at[-1]) == NULL || !is_imported(line, at - 1))
            continue;
        for (size_t i = 0; i < sizeof modules / sizeof modules[0]; i++) {
            size_t len = strlen(modules[i]);
            if (strncmp(at, modules[i], len) == 0 && at[len] == at[-1])
                return true;
        }
    }
    return false;
}

static bool is_python_import(const char *line)
{
    const char *first = line + strspn(line, " \t");
    size_t len = strncmp(first, "import troupe", 13) == 0 ? 13
                 : strncmp(first, "from troupe", 11) == 0 ? 11
                                                          : 0;
    return len > 0 && !is_name_part(first[len]);
}

static bool has_line(const char *path, bool (*test)(const char *line))
{
    char *line = NULL;
    size_t size = 0;
    bool found = false;
    FILE *file = fopen(path, "re");
    while (file != NULL && !found && getline(&line, &size, file) >= 0)
        found = test(line);
    free(line);
    if (file != NULL)
        fclose(file);
    return found;
}

static bool is_server_code(const FTSENT *e)
{
    static const char *const scripts[] = {".js",  ".mjs", ".cjs", ".jsx", ".ts",
                                          ".mts", ".cts", ".tsx", NULL};
    static const char *const python[] = {".py", NULL};
    return (dev_has_ending(e->fts_name, scripts) && has_line(e->fts_path, is_javascript_import)) ||
           (dev_has_ending(e->fts_name, python) && has_line(e->fts_path, is_python_import));
}

/* Converted pages link to the SDK itself, which is public. */
static bool is_sdk(const FTSENT *folder)
{
    static const char *const paths[] = {"/node_modules/troupe", NULL};
    return dev_has_ending(folder->fts_path, paths);
}

bool start_check_pages(const char *folder)
{
    char top[START_URL_BYTES];
    char *const tops[] = {top, NULL};
    snprintf(top, sizeof top, "%s", folder);
    FTS *tree = fts_open(tops, FTS_LOGICAL | FTS_NOCHDIR, NULL);
    FTSENT *e = NULL;
    while (tree != NULL && (e = fts_read(tree)) != NULL) {
        if (e->fts_info == FTS_D && is_sdk(e))
            fts_set(tree, e, FTS_SKIP);
        if (e->fts_info == FTS_F && is_server_code(e))
            break;
    }
    if (e != NULL)
        usage_error("start",
                    "%s imports the server's SDK, and every visitor could download it with the "
                    "pages. Keep the server's code outside of %s, for example with another outDir "
                    "in tsconfig.json. Pages import troupe/browser",
                    e->fts_path, folder);
    bool is_clean = e == NULL;
    if (tree != NULL)
        fts_close(tree);
    return is_clean;
}
