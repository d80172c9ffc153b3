/* See project.h. */
#include "tools/cli/dev/project.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/dev/dev.h"

enum { DEPTH_MAX = 8 };

/* Returns the length of a folder's path without its last name, or `len` if it ends with no name. */
static size_t parent_len(const char *folder, size_t len)
{
    size_t end = len;
    while (end > 0 && folder[end - 1] == '/')
        end--;
    size_t begin = end;
    while (begin > 0 && folder[begin - 1] != '/')
        begin--;
    bool is_name = strspn(folder + begin, ".") < end - begin;
    return is_name ? begin : len;
}

bool project_has_above(const struct project *p, unsigned levels, const char *name,
                       char path[PROJECT_PATH_BYTES])
{
    static const char up[] = "../../../../../../../../";
    _Static_assert(sizeof up > 3 * DEPTH_MAX, "a path can lead up to any root");
    struct stat about;
    size_t len = strlen(p->folder);
    for (; levels > 0 && parent_len(p->folder, len) < len; levels--)
        len = parent_len(p->folder, len);
    int n = snprintf(path, PROJECT_PATH_BYTES, "%.*s%.*s%s", (int)len, p->folder, 3 * (int)levels,
                     up, name);
    /* A file that cannot be read still counts, so that its user reports the cause. */
    return n < PROJECT_PATH_BYTES && (lstat(path, &about) == 0 || errno == EACCES);
}

static bool is_marked_as_root(const struct project *p, unsigned levels)
{
    static const char *const marks[] = {"package.json", "pyproject.toml", "requirements.txt"};
    char path[PROJECT_PATH_BYTES];
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        if (project_has_above(p, levels, marks[i], path) && access(path, F_OK) == 0)
            return true;
    }
    return false;
}

/* Returns how many levels the current directory is above the file, or 0 if the path does not say.
 */
static unsigned levels_to_current(const struct project *p)
{
    size_t len = strlen(p->folder);
    unsigned levels = 0;
    for (; levels < DEPTH_MAX && parent_len(p->folder, len) < len; levels++)
        len = parent_len(p->folder, len);
    return len == 0 || (len == 2 && p->folder[0] == '.') ? levels : 0;
}

/* A project that is started from outside ends at its own mark. */
static unsigned find_depth(const struct project *p)
{
    unsigned current = levels_to_current(p);
    for (unsigned levels = 0; levels <= (current > 0 ? current : DEPTH_MAX); levels++) {
        if (is_marked_as_root(p, levels))
            return current > 0 && is_marked_as_root(p, current) ? current : levels;
    }
    return current;
}

bool project_open(struct project *p, const char *user, const char *file)
{
    static const struct project_language *const languages[] = {&dev_python, &dev_typescript};
    const char *slash = strrchr(file, '/');
    *p = (struct project){.user = user, .file = file};
    for (size_t i = 0; i < sizeof languages / sizeof languages[0]; i++)
        if (dev_has_ending(file, languages[i]->endings))
            p->language = languages[i];
    if (p->language == NULL) {
        usage_error(user, "%s is not a TypeScript, JavaScript or Python file", file);
        return false;
    }
    if (access(file, R_OK) != 0) {
        usage_error(user, "%s: %s", file, strerror(errno));
        return false;
    }
    snprintf(p->folder, sizeof p->folder, "%.*s", slash == NULL ? 0 : (int)(slash - file) + 1,
             file);
    p->depth = find_depth(p);
    return true;
}

bool project_find_worker(struct project *p, bool strict)
{
    /* Python recognizes old code by its size and the second in which it was saved. */
    setenv("PYTHONDONTWRITEBYTECODE", "1", 1);
    if (!p->language->find(p))
        return false;
    if (p->language->command(p, strict))
        return true;
    usage_error(p->user, "the file name is too long");
    return false;
}

int project_open_data(const struct project *p, const char *folder, mode_t mode)
{
    char path[PROJECT_PATH_BYTES];
    if (mkdir(folder, mode) != 0 && errno != EEXIST) {
        usage_error(p->user, "cannot create the directory %s: %s", folder, strerror(errno));
        return -1;
    }
    snprintf(path, sizeof path, "%s/.gitignore", folder);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);
    if (fd >= 0 && write(fd, "*\n", 2) == 2)
        return fd;
    usage_error(p->user, "cannot write to %s: %s", folder, strerror(errno));
    if (fd >= 0)
        close(fd);
    return -1;
}

bool project_has(const struct project *p, const char *name, char path[PROJECT_PATH_BYTES])
{
    return project_has_above(p, 0, name, path);
}

bool project_find_acl(const struct project *p, char path[PROJECT_PATH_BYTES])
{
    char found[PROJECT_PATH_BYTES];
    struct stat about;
    path[0] = '\0';
    for (unsigned levels = 0; levels <= p->depth; levels++) {
        if (!project_has_above(p, levels, "acl", found) ||
            (stat(found, &about) == 0 && S_ISDIR(about.st_mode)))
            continue;
        if (path[0] != '\0') {
            usage_error(p->user, "the project has two ACL files, %s and %s: merge them into one",
                        path, found);
            return false;
        }
        memcpy(path, found, strlen(found) + 1);
    }
    return true;
}

bool project_has_pages(const struct project *p, unsigned levels, const char *name,
                       char path[PROJECT_PATH_BYTES])
{
    char index[64];
    snprintf(index, sizeof index, "%s/index.html", name);
    return project_has_above(p, levels, index, path) && project_has_above(p, levels, name, path);
}
