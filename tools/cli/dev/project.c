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
    struct stat about;
    int n = snprintf(path, PROJECT_PATH_BYTES, "%s%s", p->folder, name);
    /* A file that cannot be read still counts, so that its user reports the cause. */
    return n < PROJECT_PATH_BYTES && (lstat(path, &about) == 0 || errno == EACCES);
}

bool project_has_pages(const struct project *p, const char *name, char path[PROJECT_PATH_BYTES])
{
    char index[64];
    snprintf(index, sizeof index, "%s/index.html", name);
    return project_has(p, index, path) && project_has(p, name, path);
}
