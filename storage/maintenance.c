/* See maintenance.h. Nodes renew their leases each second: a lease that stands still for
 * STORE_WATCH_MS is that of a node which has ended, or which does not reach this database. If such
 * a node comes back, it finds its lease dead and higher epochs than its own, so that it can write
 * nothing. */
#include "storage/maintenance.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "storage/copy.h"

enum { LINE_BYTES = 1024 };

struct job {
    const struct maintenance_db *maintenance;
    char cluster[2 * STORE_NAME_BYTES_MAX + 3]; /* quoted */
    char *seen;
    bool begun; /* a transaction */
    char *errmsg;
};

static void quote(char *to, const char *name)
{
    *to++ = '\'';
    for (; *name != '\0'; name++) {
        if (*name == '\'')
            *to++ = '\'';
        *to++ = *name;
    }
    memcpy(to, "'", 2);
}

/* The statement with what stands for $cluster and $seen. */
static char *fill(const struct job *job, const char *sql)
{
    const struct {
        const char *name, *value;
    } places[] = {{"$cluster", job->cluster}, {"$seen", job->seen == NULL ? "''" : job->seen}};
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    while (out != NULL && *sql != '\0') {
        size_t i = 0, n = sizeof places / sizeof places[0];
        while (i < n && strncmp(sql, places[i].name, strlen(places[i].name)) != 0)
            i++;
        if (i < n)
            fputs(places[i].value, out);
        else
            fputc(*sql, out);
        sql += i < n ? strlen(places[i].name) : 1;
    }
    if (out != NULL)
        fclose(out);
    return text;
}

static char *execute(const struct job *job, const char *sql)
{
    char *text = fill(job, sql), *value = NULL;
    if (text == NULL)
        snprintf(job->errmsg, STORE_ERRMSG_BYTES, "out of memory");
    else
        value = job->maintenance->execute(job->maintenance->db, text, job->errmsg);
    free(text);
    return value;
}

static int run(const struct job *job, const char *sql)
{
    char *value = execute(job, sql);
    free(value);
    return value == NULL ? TROUPE_EUNAVAILABLE : 0;
}

static int check_exists(const struct job *job, const char *cluster)
{
    char *count = execute(job, job->maintenance->sql->count);
    bool exists = count != NULL && strcmp(count, "0") != 0;
    free(count);
    if (count == NULL)
        return TROUPE_EUNAVAILABLE;
    if (exists)
        return 0;
    char *names = execute(job, job->maintenance->sql->names);
    if (names == NULL)
        return TROUPE_EUNAVAILABLE;
    snprintf(job->errmsg, STORE_ERRMSG_BYTES,
             "there is no cluster '%s' in this database; found: %.150s", cluster,
             names[0] == '\0' ? "none" : names);
    free(names);
    return TROUPE_EVERSION;
}

/* TROUPE_EBUSY: nodes have renewed since `seen`. */
static int check_silence(const struct job *job)
{
    char *lives = execute(job, job->maintenance->sql->news);
    if (lives == NULL)
        return TROUPE_EUNAVAILABLE;
    bool silent = lives[0] == '\0';
    if (!silent)
        snprintf(job->errmsg, STORE_ERRMSG_BYTES,
                 "nodes are still running and renewing their leases: %.150s. Stop them first",
                 lives);
    free(lives);
    return silent ? 0 : TROUPE_EBUSY;
}

/* Begins a transaction in which nobody of the cluster has renewed for STORE_WATCH_MS. */
static int begin(struct job *job, const char *cluster)
{
    int rc = check_exists(job, cluster);
    if (rc != 0)
        return rc;
    job->seen = execute(job, job->maintenance->sql->look);
    if (job->seen == NULL)
        return TROUPE_EUNAVAILABLE;
    if (strcmp(job->seen, "''") != 0)
        nanosleep(&(struct timespec){.tv_sec = STORE_WATCH_MS / 1000}, NULL);
    job->begun = true;
    rc = run(job, job->maintenance->sql->begin);
    return rc == 0 ? check_silence(job) : rc;
}

static int end(struct job *job, int rc)
{
    char ignored[STORE_ERRMSG_BYTES];
    if (rc == 0)
        rc = run(job, "COMMIT");
    if (rc != 0 && job->begun)
        free(job->maintenance->execute(job->maintenance->db, "ROLLBACK", ignored));
    free(job->seen);
    return rc;
}

/* Explains one line of maintenance_db.compare. */
static void report_map(char *kind, void (*report)(void *data, const char *line), void *data)
{
    enum { GUARDED, ALL, SAME, DIFFERENT, NUMBERS };
    unsigned long long n[NUMBERS];
    char line[LINE_BYTES], *end = kind + strcspn(kind, " "), *at = end;
    for (int i = 0; i < NUMBERS; i++)
        n[i] = strtoull(at, &at, 10);
    *end = '\0';
    snprintf(line, sizeof line,
             "%.64s: of %llu taken entities, %llu match their rows, %llu differ, and %llu can only "
             "be compared by the nodes",
             kind, n[ALL], n[SAME], n[DIFFERENT], n[ALL] - n[SAME] - n[DIFFERENT]);
    if (n[ALL] > 0)
        report(data, line);
    snprintf(line, sizeof line,
             "%.64s/%.300s differs from its rows. Such rows are not overwritten: start the nodes, "
             "then run `troupe map conflicts`",
             kind, at + (*at == ' '));
    if (n[DIFFERENT] > 0)
        report(data, line);
    snprintf(line, sizeof line,
             "%.64s: the map's triggers are missing, so SQL writes are not detected and restored "
             "entities write no rows. Run: troupe map --print %.64s | troupe map use -",
             kind, kind);
    if (n[GUARDED] == 0)
        report(data, line);
}

static int check_usable(const struct job *job, const char *cluster)
{
    char *partitions = execute(job, job->maintenance->sql->partitions);
    if (partitions == NULL)
        return TROUPE_EUNAVAILABLE;
    int rc = copy_check_usable(strtoull(partitions, NULL, 10), cluster, job->errmsg);
    free(partitions);
    return rc;
}

int maintenance_recover(const struct maintenance_db *maintenance, const char *cluster,
                        void (*report)(void *data, const char *line), void *data,
                        char errmsg[STORE_ERRMSG_BYTES])
{
    struct job job = {.maintenance = maintenance};
    char line[LINE_BYTES], *held = NULL, *epoch = NULL, *maps = NULL;
    job.errmsg = errmsg;
    quote(job.cluster, cluster);
    int rc = begin(&job, cluster);
    if (rc == 0)
        rc = check_usable(&job, cluster);
    if (rc == 0 && (held = execute(&job, maintenance->sql->held)) == NULL)
        rc = TROUPE_EUNAVAILABLE;
    if (rc == 0 && (epoch = execute(&job, maintenance->sql->recover)) == NULL)
        rc = TROUPE_EUNAVAILABLE;
    if (rc == 0 && (maps = execute(&job, maintenance->sql->recover_maps)) == NULL)
        rc = TROUPE_EUNAVAILABLE;
    rc = end(&job, rc);
    if (rc == 0 && maintenance->compare != NULL) {
        free(maps);
        maps = maintenance->compare(maintenance->db, errmsg);
        rc = maps == NULL ? TROUPE_EUNAVAILABLE : 0;
    }
    if (rc == 0) {
        for (char *rest = maps, *map; (map = strsep(&rest, "\n")) != NULL && map[0] != '\0';)
            report_map(map, report, data);
        snprintf(line, sizeof line, "leases marked as dead: %.900s",
                 held[0] == '\0' ? "none was active" : held);
        report(data, line);
        snprintf(
            line, sizeof line,
            "cluster '%s' has a new incarnation: epochs continue from %s; nodes can be started",
            cluster, epoch);
        report(data, line);
    }
    free(maps);
    free(held);
    free(epoch);
    return rc;
}

/* TROUPE_EINVAL: a map is in use, whose triggers would stay on the application's tables. */
static int check_no_maps(const struct job *job)
{
    char *kind = execute(job, job->maintenance->sql->mapped);
    if (kind == NULL)
        return TROUPE_EUNAVAILABLE;
    int rc = kind[0] == '\0' ? 0 : TROUPE_EINVAL;
    if (rc != 0)
        snprintf(job->errmsg, STORE_ERRMSG_BYTES,
                 "the cluster has a map, whose triggers would stay on your tables. First run: "
                 "troupe map drop %s",
                 kind);
    free(kind);
    return rc;
}

int maintenance_drop(const struct maintenance_db *maintenance, const char *cluster,
                     void (*report)(void *data, const char *line), void *data,
                     char errmsg[STORE_ERRMSG_BYTES])
{
    struct job job = {.maintenance = maintenance};
    char line[LINE_BYTES], *entities = NULL;
    job.errmsg = errmsg;
    quote(job.cluster, cluster);
    int rc = begin(&job, cluster);
    if (rc == 0)
        rc = check_no_maps(&job);
    if (rc == 0 && (entities = execute(&job, maintenance->sql->entities)) == NULL)
        rc = TROUPE_EUNAVAILABLE;
    if (rc == 0)
        rc = run(&job, maintenance->sql->drop);
    rc = end(&job, rc);
    if (rc == 0) {
        snprintf(line, sizeof line, "dropped cluster '%s' with %s entities", cluster, entities);
        report(data, line);
    }
    free(entities);
    return rc;
}
