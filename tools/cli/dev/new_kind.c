/* troupe new-kind NAME: writes a folder with a kind that builds, passes its test and runs, to start
 * from. It needs no node. A folder that has files is left alone; if a file cannot be written, those
 * written before are removed again. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/name.h"
#include "tools/cli/common/embedded.h"
#include "tools/cli/common/options.h"
#include "tools/cli/common/share.h"
#include "tools/cli/dev/dev.h"

static const char about[] =
    "Creates a project with a working kind, a test and a README.md with the next steps. A\n"
    "TypeScript project also has a web page. The default language is C, which needs\n"
    "Troupe's development files to build. Existing files are never overwritten.\n"
    "\n"
    "NAME has 1 to 63 characters (a-z, 0-9 and _) and starts with a letter.\n"
    "\n"
    "Examples:\n"
    "  troupe new-kind shop --typescript\n"
    "  troupe new-kind board --react\n"
    "  troupe new-kind chat_room --python";

static const char epilogue[] =
    "Exit codes: 0 success; 1 cannot write the files; 2 usage error, or the directory is\n"
    "not empty.";

/* Placeholders of the templates: the name; in Python, the base class; in TypeScript, the line that
 * says which kind a class is, and the place of the package. */
static const char placeholder[] = "sample", base_class[] = "(Entity,",
                  kind_line[] = "  static override kind = \"sample\";\n",
                  package_place[] = "@package@";
enum { PLACEHOLDER_LEN = sizeof placeholder - 1, PATH_BYTES = NAME_KIND_BYTES_MAX + 32 };

/* The new name as the template writes the old one: in C, protoc-c makes chat_room__state,
 * ChatRoom__State and CHAT_ROOM__STATE of the message State in the package chat_room. */
struct spellings {
    char lower[NAME_KIND_BYTES_MAX + 1], camel[NAME_KIND_BYTES_MAX + 8],
        upper[NAME_KIND_BYTES_MAX + 1];
    char base[NAME_KIND_BYTES_MAX + 24]; /* replaces base_class */
    bool is_class;                       /* the name of the class tells the kind */
    char package[SHARE_PATH_BYTES];      /* the folder of the package for TypeScript */
};

static void spell(struct spellings *s, const char *name)
{
    size_t camel = 0;
    *s = (struct spellings){0};
    for (size_t i = 0; name[i] != '\0'; i++) {
        s->lower[i] = name[i];
        s->upper[i] = (char)toupper((unsigned char)name[i]);
        if (name[i] != '_')
            s->camel[camel++] = i == 0 || name[i - 1] == '_' ? s->upper[i] : name[i];
    }
}

/* Returns whether the package takes a class of this name for that kind: a small letter or a digit
 * before a capital begins a word, and so does a capital before a small letter. */
static bool leads_back(const char *class, const char *kind)
{
    for (const char *c = class; *c != '\0'; c++) {
        bool begins = c > class && isupper((unsigned char)c[0]) &&
                      (!isupper((unsigned char)c[-1]) || islower((unsigned char)c[1]));
        if (begins && *kind++ != '_')
            return false;
        if (*kind++ != tolower((unsigned char)*c))
            return false;
    }
    return *kind == '\0';
}

/* Few classes have to say which kind they are: those whose name does not tell, or would hide what
 * the files use. */
static void spell_class(struct spellings *s)
{
    static const char *const taken[] = {
        "Entity", "InvalidArgument", "World",  "True",   "False",           "None",
        "Calls",  "Kinds",           "Caller", "Policy", "PermissionDenied"};
    bool is_taken = false;
    for (size_t i = 0; i < sizeof taken / sizeof taken[0]; i++)
        is_taken = is_taken || strcmp(s->camel, taken[i]) == 0;
    size_t len = strlen(s->camel);
    if (is_taken)
        snprintf(s->camel + len, sizeof s->camel - len, "Kind");
    s->is_class = leads_back(s->camel, s->lower);
    if (s->is_class)
        snprintf(s->base, sizeof s->base, "%s", base_class);
    else
        snprintf(s->base, sizeof s->base, "(Entity, kind=\"%s\",", s->lower);
}

/* The spelling of the new name that belongs where text begins with the old one, or NULL. */
static const char *spelling_at(const struct spellings *s, const char *text)
{
    if (strncasecmp(text, placeholder, PLACEHOLDER_LEN) != 0)
        return NULL;
    return islower((unsigned char)text[0])   ? s->lower
           : islower((unsigned char)text[1]) ? s->camel
                                             : s->upper;
}

static bool begins(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

static void print_filled(FILE *out, const struct spellings *s, const char *text)
{
    while (*text != '\0') {
        const char *instead = spelling_at(s, text);
        if (s->is_class && begins(text, kind_line)) {
            text += sizeof kind_line - 1;
        } else if (begins(text, package_place)) {
            fputs(s->package, out);
            text += sizeof package_place - 1;
        } else if (instead != NULL) {
            fputs(instead, out);
            text += PLACEHOLDER_LEN;
        } else if (begins(text, base_class)) {
            fputs(s->base, out);
            text += sizeof base_class - 1;
        } else {
            putc(*text++, out);
        }
    }
}

static void file_name(char name[PATH_BYTES], const struct spellings *s, const char *pattern)
{
    const char *at = strstr(pattern, placeholder);
    if (at == NULL)
        snprintf(name, PATH_BYTES, "%s", pattern);
    else
        snprintf(name, PATH_BYTES, "%.*s%s%s", (int)(at - pattern), pattern, s->lower,
                 at + PLACEHOLDER_LEN);
}

/* Makes the folder that a file's name begins with, if there is one. */
static void make_folder_of(int folder, const char *name)
{
    char path[PATH_BYTES];
    const char *slash = strchr(name, '/');
    if (slash == NULL)
        return;
    snprintf(path, sizeof path, "%.*s", (int)(slash - name), name);
    mkdirat(folder, path, 0777); /* if that fails, the file cannot be written, which is told */
}

static void remove_file(int folder, const char *name)
{
    char path[PATH_BYTES];
    const char *slash = strchr(name, '/');
    unlinkat(folder, name, 0);
    if (slash == NULL)
        return;
    snprintf(path, sizeof path, "%.*s", (int)(slash - name), name);
    unlinkat(folder, path, AT_REMOVEDIR); /* the last file of the folder takes it along */
}

/* Writes a file. 0, or -1 with errno; then there is no such file, or it is not ours. */
static int write_file(int folder, const char *name, const struct spellings *s, const char *text)
{
    make_folder_of(folder, name);
    int fd = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    FILE *out = fd < 0 ? NULL : fdopen(fd, "w");
    if (out == NULL) {
        if (fd >= 0)
            close(fd);
        return -1;
    }
    print_filled(out, s, text);
    bool written = fflush(out) == 0 && !ferror(out);
    int error = errno;
    if (fclose(out) == 0 && written)
        return 0;
    remove_file(folder, name);
    errno = error;
    return -1;
}

static int write_files(int folder, const char *dir, const struct spellings *s,
                       const struct embedded_file *files)
{
    char name[PATH_BYTES];
    for (size_t i = 0; files[i].name != NULL; i++) {
        file_name(name, s, files[i].name);
        if (write_file(folder, name, s, files[i].text) == 0)
            continue;
        fprintf(stderr, "troupe new-kind: cannot write %s/%s: %s\n", dir, name, strerror(errno));
        while (i-- > 0) {
            file_name(name, s, files[i].name);
            remove_file(folder, name);
        }
        return EXIT_ANSWERED;
    }
    return EXIT_OK;
}

static bool is_empty(const char *dir)
{
    DIR *entries = opendir(dir);
    int n = 0;
    while (entries != NULL && n <= 2 && readdir(entries) != NULL)
        n++;
    if (entries != NULL)
        closedir(entries);
    return n == 2; /* "." and ".." */
}

/* Node.js, npm and editors find the package by links. `npm install` makes the same ones, as
 * package.json names the folder: without it, the new kind runs as it is, also where there is no
 * network. Where they cannot be made, `troupe dev` tells how to get the package. */
static void link_package(int folder, const char *package)
{
    if (package[0] != '\0' && mkdirat(folder, "node_modules", 0777) == 0 &&
        symlinkat(package, folder, "node_modules/troupe") == 0 &&
        mkdirat(folder, "node_modules/.bin", 0777) == 0)
        (void)!symlinkat("../troupe/dist/worker/main.js", folder,
                         "node_modules/.bin/troupe-worker");
}

static int write_folder(const char *dir, const struct spellings *s,
                        const struct embedded_file *files)
{
    bool is_new = mkdir(dir, 0777) == 0;
    if (!is_new && errno != EEXIST)
        return usage_error("new-kind", "cannot create the directory %s: %s", dir, strerror(errno));
    if (!is_new && !is_empty(dir))
        return usage_error(
            "new-kind",
            "%s already exists and is not an empty directory; choose another one with --dir", dir);
    int folder = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) {
        fprintf(stderr, "troupe new-kind: cannot open %s: %s\n", dir, strerror(errno));
        return EXIT_ANSWERED;
    }
    int rc = write_files(folder, dir, s, files);
    if (rc == EXIT_OK)
        link_package(folder, s->package);
    close(folder);
    if (rc != EXIT_OK && is_new)
        rmdir(dir);
    return rc;
}

/* A name as others write it, such as Chat-Room, has one that is allowed beside it. */
static int bad_name(const char *name, const char *why)
{
    char near[NAME_KIND_BYTES_MAX + 1] = "";
    const char *unused;
    for (size_t i = 0; name[i] != '\0' && i < NAME_KIND_BYTES_MAX; i++)
        near[i] = (char)(strchr("- .", name[i]) ? '_' : tolower((unsigned char)name[i]));
    if (strlen(name) > NAME_KIND_BYTES_MAX || name[0] == '$' ||
        name_check_kind(troupe_bytes_of(near), &unused) != 0)
        return usage_error("new-kind", "invalid name \"%s\": %s", name, why);
    return usage_error("new-kind", "invalid name \"%s\": %s; how about %s?", name, why, near);
}

/* A language in which a kind can be written. */
struct language {
    const struct embedded_file *files;
    const char *steps; /* to test and run it, after `cd`; %s is the name */
};
static const struct language c = {
    embedded_kind,
    "    cmake -G Ninja -B build && cmake --build build\n"
    "    ctest --test-dir build --output-on-failure\n"
    "    troupe-node --kinds build/%s.so --listen ipc://$PWD/build/node.sock\n",
};
static const struct language python = {
    embedded_python,
    "    python3 -m unittest\n"
    "    troupe dev app.py\n",
};
static const struct language typescript = {
    embedded_typescript,
    "    npm run dev\n"
    "    npm test\n",
};
static const struct language react = {
    embedded_react,
    "    npm install\n"
    "    npm test\n"
    "    npm run dev\n",
};

/* `troupe dev` finds the package beside this command, but tests and editors ask Python alone. */
static void print_python_path(void)
{
    char package[SHARE_PATH_BYTES];
    const char *others = getenv("PYTHONPATH");
    if (share_find(package, "python") && dev_python_lacks_package())
        printf("\n"
               "The test needs the troupe package, which python3 cannot find. Run this first:\n"
               "\n"
               "    export PYTHONPATH=\"%s%s\"\n",
               package, others == NULL || others[0] == '\0' ? "" : ":$PYTHONPATH");
}

static void print_steps(const char *name, const char *dir, const struct spellings *s,
                        const struct language *language)
{
    const char *steps = language->steps, *at = strstr(steps, "%s");
    printf("Created the kind %s. To %stest and run it:\n\n    cd %s\n", name,
           language == &c ? "build, " : "", dir);
    if (at == NULL)
        printf("%s", steps);
    else
        printf("%.*s%s%s", (int)(at - steps), steps, name, at + 2);
    if (s->package[0] != '\0' && access(s->package, X_OK) != 0)
        printf("\n"
               "The troupe package is missing: there is no %s. On Debian, install node-troupe;\n"
               "otherwise see docs/install.md.\n",
               s->package);
    if (language == &python)
        print_python_path();
}

int command_new_kind(int argc, char **argv)
{
    const char *dir = NULL, *why;
    bool in_python = false, in_typescript = false, with_react = false;
    char *arguments[1];
    int n;
    const struct option options[] = {
        FLAG_OPTION("python", &in_python, "create a Python project"),
        FLAG_OPTION("typescript", &in_typescript, "create a TypeScript project"),
        FLAG_OPTION("react", &with_react,
                    "create a TypeScript project with React, Vite and a login"),
        TEXT_OPTION("dir", &dir, "DIR", "new or empty project directory (default: NAME)"),
        {0},
    };
    const struct usage usage =
        USAGE("new-kind", "NAME [--python|--typescript|--react] [--dir DIR]", 1, 1, NULL, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    const char *name = arguments[0];
    if (name_check_kind(troupe_bytes_of(name), &why) != 0 || name[0] == '$')
        return bad_name(name, why);
    in_typescript |= with_react;
    if (in_python && in_typescript)
        return usage_error("new-kind", "--python cannot be combined with --%s",
                           with_react ? "react" : "typescript");
    const struct language *language = in_python       ? &python
                                      : with_react    ? &react
                                      : in_typescript ? &typescript
                                                      : &c;
    static struct spellings spellings;
    spell(&spellings, name);
    if (language != &c)
        spell_class(&spellings);
    if (in_typescript)
        share_find(spellings.package, "typescript");
    dir = dir == NULL ? name : dir;
    rc = write_folder(dir, &spellings, language->files);
    if (rc == EXIT_OK)
        print_steps(name, dir, &spellings, language);
    return rc;
}
