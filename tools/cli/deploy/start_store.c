/* Where `troupe start` keeps entities, and the secret that protects its RPC port. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/tls/context.h"
#include "tools/cli/deploy/start.h"

enum { SECRET_BYTES = 32 };

bool start_is_shared(const struct start *s)
{
    return strncmp(s->store, "postgres", 8) == 0;
}

/* Accepts the schemes of other tools too, such as SQLAlchemy's postgresql+asyncpg. */
static bool take_url(struct start *s, const char *url)
{
    const char *rest = strstr(url, "://");
    size_t len = strcspn(url, "+:");
    bool is_postgres = (len == 8 || len == 10) && strncasecmp(url, "postgresql", len) == 0;
    if (rest == NULL || !is_postgres) { /* the value may contain a password */
        usage_error("start", "DATABASE_URL must look like postgres://USER:PASSWORD@HOST/DATABASE. "
                             "Unset it to use SQLite, or name Troupe's store in TROUPE_STORE");
        return false;
    }
    snprintf(s->store, sizeof s->store, "postgres%s", rest);
    return true;
}

static bool is_mount_point(const char *path)
{
    struct statx about;
    struct stat own, root;
    if (statx(AT_FDCWD, path, 0, 0, &about) == 0 &&
        (about.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0)
        return (about.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
    return stat(path, &own) == 0 && stat("/", &root) == 0 && own.st_dev != root.st_dev;
}

static bool open_data(const struct start *s)
{
    int fd = project_open_data(&s->project, s->data, 0700);
    return fd >= 0 && close(fd) == 0;
}

/* Returns the variable to which a line of a .env file assigns a database, or NULL. */
static const char *store_variable_in(const char *line)
{
    static const char *const names[] = {"DATABASE_URL", "TROUPE_STORE"};
    line = (const char *)text_skip_mark(troupe_bytes_of(line)).data;
    line += strspn(line, " \t");
    if (strncmp(line, "export", 6) == 0)
        line += 6 + strspn(line + 6, " \t");
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strncmp(line, names[i], strlen(names[i])) != 0)
            continue;
        const char *sign = line + strlen(names[i]);
        sign += strspn(sign, " \t");
        if (*sign != '=' && *sign != ':')
            continue;
        const char *value = sign + 1 + strspn(sign + 1, " \t\r\n\"'");
        return *value == '\0' || *value == '#' ? NULL : names[i];
    }
    return NULL;
}

static bool check_env_file(const char *path)
{
    char *line = NULL;
    size_t size = 0;
    const char *variable = NULL;
    FILE *file = fopen(path, "re");
    if (file == NULL && errno == EACCES) {
        usage_error("start",
                    "DATABASE_URL is not set, and %s, which may name a database, is not readable. "
                    "Set DATABASE_URL, or for SQLite: TROUPE_STORE=sqlite:FILE",
                    path);
        return false;
    }
    while (file != NULL && variable == NULL && getline(&line, &size, file) >= 0)
        variable = store_variable_in(line);
    free(line);
    if (file != NULL)
        fclose(file);
    if (variable != NULL)
        usage_error("start",
                    "%s sets %s, but this command reads only its environment, and would save to "
                    "SQLite. Export the variables first: set -a; . %s%s; set +a. To use SQLite "
                    "anyway, set TROUPE_STORE=sqlite:FILE",
                    path, variable, strchr(path, '/') == NULL ? "./" : "", path);
    return variable == NULL;
}

/* Fails if a file of variables, in the project or the current directory, names a database. */
static bool check_env_files(const struct start *s)
{
    static const char *const names[] = {".env", ".env.local", ".env.production",
                                        ".env.production.local"};
    char path[PROJECT_PATH_BYTES];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        for (unsigned levels = 0; levels <= s->project.depth; levels++)
            if (project_has_above(&s->project, levels, names[i], path) && !check_env_file(path))
                return false;
        if (access(names[i], F_OK) == 0 && !check_env_file(names[i]))
            return false;
    }
    return true;
}

/* Returns whether a node has served from this data directory. */
static bool is_used(const char *data)
{
    char database[START_URL_BYTES], note[START_URL_BYTES];
    snprintf(database, sizeof database, "%s/troupe.db", data);
    snprintf(note, sizeof note, "%s/store", data);
    return access(database, F_OK) == 0 || access(note, F_OK) == 0;
}

/* Finds the data directory that the node compares its store with: see node/shell/last_store.h.
 * After a change of --data, or a move of the file, that is the project's earlier one. */
static const char *last_data(struct start *s)
{
    for (unsigned levels = 0; !is_used(s->data) && levels <= s->project.depth; levels++)
        if (project_has_above(&s->project, levels, "troupe-data", s->earlier_data) &&
            is_used(s->earlier_data))
            return s->earlier_data;
    return s->data;
}

static bool choose_sqlite(struct start *s)
{
    if (!check_env_files(s))
        return false;
    if (s->needs_volume && !is_mount_point(s->data)) {
        usage_error("start",
                    "DATABASE_URL is not set, and %s is not a volume, so the data would be lost "
                    "with the container. Set DATABASE_URL, or for SQLite add: -v NAME:%s",
                    s->data, s->data);
        return false;
    }
    snprintf(s->store, sizeof s->store, "sqlite:%s/troupe.db", s->data);
    return open_data(s);
}

/* Writes a new secret unless there is one. A reader never sees half of it. */
static bool make_secret(const char *path)
{
    uint8_t bytes[SECRET_BYTES];
    char text[2 * SECRET_BYTES + 1], next[START_URL_BYTES + 8];
    if (access(path, F_OK) == 0)
        return true;
    snprintf(next, sizeof next, "%s.XXXXXX", path);
    int fd = getrandom(bytes, sizeof bytes, 0) == sizeof bytes ? mkostemp(next, O_CLOEXEC) : -1;
    if (fd < 0)
        return false;
    for (size_t i = 0; i < sizeof bytes; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    bool made =
        dprintf(fd, "%s\n", text) == sizeof text && fsync(fd) == 0 && rename(next, path) == 0;
    int error = errno;
    close(fd);
    if (!made)
        unlink(next);
    errno = error;
    return made;
}

static bool choose_secret(struct start *s)
{
    const char *secret = getenv(TLS_SECRET_VARIABLE);
    if ((secret != NULL && secret[0] != '\0') || start_given(s, "cluster-secret-file") != NULL ||
        start_given(s, "tls-cert") != NULL || start_given(s, "tls") != NULL)
        return true;
    if (start_is_shared(s)) {
        usage_error("start", "TROUPE_SECRET is not set. Nodes that share a database need the same "
                             "secret; generate it once with: openssl rand -hex 32");
        return false;
    }
    snprintf(s->secret_file, sizeof s->secret_file, "%s/secret", s->data);
    if (!open_data(s))
        return false;
    if (!make_secret(s->secret_file)) {
        usage_error("start", "cannot write %s: %s", s->secret_file, strerror(errno));
        return false;
    }
    node_command_add(&s->node, "cluster-secret-file", s->secret_file);
    return true;
}

static bool choose_url(struct start *s)
{
    char url[PROJECT_PATH_BYTES];
    const char *given = start_given(s, "store");
    if (given != NULL) {
        snprintf(s->store, sizeof s->store, "%s", given);
        return true;
    }
    /* An empty value is a mistake in a script, and on SQLite each node would have its own data. */
    if (!start_read_variable("DATABASE_URL", url, sizeof url) ||
        !(getenv("DATABASE_URL") == NULL ? choose_sqlite(s) : take_url(s, url)))
        return false;
    setenv("TROUPE_STORE", s->store, 1); /* a flag would show the password in the process list */
    return true;
}

bool start_choose_store(struct start *s)
{
    if (!choose_url(s) || !choose_secret(s))
        return false;
    const char *folder = last_data(s);
    /* With a database server, the directory is optional, and may be read-only. */
    if (folder == s->data && !s->needs_volume && mkdir(folder, 0700) == 0 && !open_data(s))
        return false;
    start_default(s, "data-folder", folder);
    return true;
}
