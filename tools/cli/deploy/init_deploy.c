/* troupe init-deploy: writes the files that take a project to production, from the templates in
 * deploy/project and the chart in deploy/helm. A file that exists is the author's, and is kept. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/common/cli.h"
#include "tools/cli/common/embedded.h"
#include "tools/cli/common/options.h"
#include "tools/cli/deploy/dockerfile.h"

static const char about[] =
    "Writes a Dockerfile and a Compose file with PostgreSQL for the project in the current\n"
    "directory. The image runs `troupe start FILE`; FILE defaults to app.ts or app.py.\n"
    "\n"
    "The command also packs this installation of Troupe into vendor/troupe.tar.gz, and\n"
    "replaces that archive each time it runs. It never overwrites other files.\n"
    "\n"
    "Example:\n"
    "  troupe init-deploy\n"
    "  docker build -t shop .\n"
    "  docker run -p 8080:8080 -e DATABASE_URL -e TROUPE_SECRET shop";

static const char epilogue[] = "See docs/operations/deploy.md.\n"
                               "\n"
                               "Exit codes: 0 success; 1 cannot write the files; 2 usage error.";

static const char ARCHIVE[] = "vendor/troupe.tar.gz";

enum { NAME_BYTES = 32 }; /* with the zero; systemd's limit for the name of a user */

struct placeholder {
    const char *mark, *text;
};

/* ---- files ---- */

static void print_filled(FILE *out, const char *text, const struct placeholder *all)
{
    while (*text != '\0') {
        const struct placeholder *p = all;
        while (p->mark != NULL && strncmp(text, p->mark, strlen(p->mark)) != 0)
            p++;
        if (p->mark == NULL) {
            putc(*text++, out);
        } else {
            fputs(p->text, out);
            text += strlen(p->mark);
        }
    }
}

/* A failure shows when the file is written. */
static void make_parents(const char *path)
{
    char parent[PROJECT_PATH_BYTES];
    for (const char *slash = path; (slash = strchr(slash, '/')) != NULL; slash++) {
        snprintf(parent, sizeof parent, "%.*s", (int)(slash - path), path);
        mkdir(parent, 0777);
    }
}

static bool write_file(const char *path, const char *text, const struct placeholder *placeholders)
{
    make_parents(path);
    FILE *out = fopen(path, "wxe");
    if (out != NULL) {
        print_filled(out, text, placeholders);
        bool written = fflush(out) == 0 && !ferror(out);
        if (fclose(out) == 0 && written)
            return true;
    }
    fprintf(stderr, "troupe init-deploy: cannot write %s: %s\n", path, strerror(errno));
    if (out != NULL)
        unlink(path);
    return false;
}

static bool is_kept(const char *path)
{
    struct stat about_file;
    if (lstat(path, &about_file) != 0)
        return false;
    printf("kept   %s, which exists; remove it to get a new one\n", path);
    return true;
}

static bool write_template(const char *path, const char *name,
                           const struct placeholder *placeholders)
{
    const struct embedded_file *file = embedded_deploy;
    while (strcmp(file->name, name) != 0)
        file++;
    if (is_kept(path))
        return true;
    return write_file(path, file->text, placeholders) && printf("wrote  %s\n", path) > 0;
}

/* Files of two versions of the chart must not mix, so the chart appears whole or not at all. */
static bool write_chart(void)
{
    char folder[] = "chart.XXXXXX", path[PROJECT_PATH_BYTES];
    if (is_kept("chart"))
        return true;
    mode_t mask = umask(0);
    umask(mask);
    bool written = mkdtemp(folder) != NULL;
    for (const struct embedded_file *f = embedded_chart; written && f->name != NULL; f++) {
        snprintf(path, sizeof path, "%s/%s", folder, f->name);
        written = write_file(path, f->text, &(struct placeholder){0});
    }
    if (written && chmod(folder, 0777 & ~mask) == 0 && rename(folder, "chart") == 0)
        return printf("wrote  chart\n") > 0;
    fprintf(stderr, "troupe init-deploy: cannot write the chart in %s: %s\n", folder,
            strerror(errno));
    return false;
}

/* ---- the project ---- */

static const char *find_file(void)
{
    static const char *const names[] = {"app.ts", "app.py", "app.mts", "app.js", "app.mjs"};
    const char *found = NULL;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (access(names[i], F_OK) != 0)
            continue;
        if (found != NULL) {
            usage_error("init-deploy", "found both %s and %s; name the file to run", found,
                        names[i]);
            return NULL;
        }
        found = names[i];
    }
    if (found == NULL)
        usage_error("init-deploy",
                    "found no app.ts or app.py. Run this in the project's directory, "
                    "and name the file with the kinds if it has another name");
    return found;
}

/* The path goes into a Dockerfile and a unit file, which quote differently. */
static bool check_path(const char *file)
{
    bool plain = file[0] != '/' && file[0] != '-' && strstr(file, "../") == NULL;
    for (const char *c = file; plain && *c != '\0'; c++)
        plain = isalnum((unsigned char)*c) || strchr("._-/", *c) != NULL;
    if (!plain)
        usage_error("init-deploy",
                    "FILE must be a relative path inside the current directory, with "
                    "only ASCII letters, digits and . _ - /");
    return plain;
}

/* Derives a name from the directory that is valid for an image, a host and a service. */
static void name_project(char name[NAME_BYTES])
{
    char *folder = get_current_dir_name();
    size_t len = 0;
    for (const char *c = folder == NULL ? "" : strrchr(folder, '/');
         *c != '\0' && len < NAME_BYTES - 1; c++) {
        if (isalpha((unsigned char)*c) || (len > 0 && isdigit((unsigned char)*c)))
            name[len++] = (char)tolower((unsigned char)*c);
        else if (len > 0 && name[len - 1] != '-')
            name[len++] = '-';
    }
    free(folder);
    name[len > 0 && name[len - 1] == '-' ? len - 1 : len] = '\0';
    if (len == 0)
        snprintf(name, NAME_BYTES, "app");
}

static void print_steps(const struct project *p, const struct dockerfile *d, const char *name)
{
    char acl[PROJECT_PATH_BYTES];
    printf("\nWith DATABASE_URL set to a PostgreSQL database, and TROUPE_SECRET to the output of\n"
           "`openssl rand -hex 32`:\n\n"
           "    docker build -t %s .\n"
           "    docker run -p 8080:8080 -e DATABASE_URL -e TROUPE_SECRET %s\n\n"
           "To get a database too, follow the first lines of compose.yaml.\n",
           name, name);
    if (project_find_acl(p, acl) && acl[0] == '\0')
        printf("\nThere is no file acl, so browsers can call only kinds that have a policy. "
               "See docs/guides/authentication.md.\n");
    if (d->copies_env)
        printf("\nAdd .env and your other secrets to .dockerignore, or the image will contain "
               "them.\n");
    if (d->unused_lock != NULL)
        printf("\nThe Dockerfile does not follow %s. Change its installation step to use your "
               "package manager.\n",
               d->unused_lock);
}

static int write_all(const struct project *p, bool systemd, bool helm)
{
    static struct archive archive;
    static struct dockerfile d;
    char name[NAME_BYTES], unit[NAME_BYTES + 8];
    if (!archive_find(&archive))
        return EXIT_USAGE;
    make_parents(ARCHIVE);
    if (!archive_write(&archive, p, ARCHIVE))
        return EXIT_ANSWERED;
    printf("wrote  %s\n", ARCHIVE);
    dockerfile_choose(&d, p, &archive);
    name_project(name);
    snprintf(unit, sizeof unit, "%s.service", name);
    const struct placeholder all[] = {
        {"@name@", name},
        {"@file@", p->file},
        {"@base@", d.base},
        {"@libraries@", d.libraries},
        {"@probe@", d.probe},
        {"@install@", d.install},
        {"@npmrc@", d.reads_npmrc ? "*/**/.npmrc" : "**/.npmrc"},
        {0},
    };
    if (!write_template("Dockerfile", "Dockerfile", all) ||
        !write_template(".dockerignore", "dockerignore", all) ||
        !write_template("compose.yaml", "compose.yaml", all) ||
        (systemd && !write_template(unit, "service", all)) ||
        (helm && !(write_chart() && write_template("values.yaml", "values.yaml", all))))
        return EXIT_ANSWERED;
    print_steps(p, &d, name);
    return EXIT_OK;
}

int command_init_deploy(int argc, char **argv)
{
    static struct project project;
    bool systemd = false, helm = false;
    char *given = NULL;
    int n;
    const struct option options[] = {
        FLAG_OPTION("systemd", &systemd, "also write a systemd unit"),
        FLAG_OPTION("helm", &helm, "also write the Helm chart and its values.yaml"),
        {0},
    };
    const struct usage usage =
        USAGE("init-deploy", "[FILE] [--systemd] [--helm]", 0, 1, NULL, options);
    int rc = options_parse(&usage, argc, argv, &given, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    const char *file = n > 0 ? given : find_file();
    if (file == NULL || !check_path(file) || !project_open(&project, "init-deploy", file))
        return EXIT_USAGE;
    return write_all(&project, systemd, helm);
}
