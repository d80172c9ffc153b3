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

static bool choose_sqlite(struct start *s)
{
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

bool start_choose_store(struct start *s)
{
    char url[PROJECT_PATH_BYTES];
    const char *given = start_given(s, "store");
    if (given != NULL) {
        snprintf(s->store, sizeof s->store, "%s", given);
        return choose_secret(s);
    }
    /* An empty value is a mistake in a script, and on SQLite each node would have its own data. */
    if (!start_read_variable("DATABASE_URL", url, sizeof url) ||
        !(getenv("DATABASE_URL") == NULL ? choose_sqlite(s) : take_url(s, url)))
        return false;
    setenv("TROUPE_STORE", s->store, 1); /* a flag would show the password in the process list */
    return choose_secret(s);
}
