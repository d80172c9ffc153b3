/* See options.h. */
#include "tools/cli/common/options.h"
#include "common/tls/context.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/duration.h"
#include "tools/cli/common/near.h"
#include "tools/cli/common/settings.h"

enum { OPTIONS_MAX = 32, HELP_COLUMN = 22 };

/* ---- the options of every command that asks a node ---- */

static struct common common;
static struct troupe_client_tls tls;
static const char *token_file, *user;

static const struct option common_options[] = {
    TEXT_OPTION("node", &common.node, "ADDR",
                "node address: host:port, tcp://host:port or ipc:///path;\n"
                "a comma-separated list is tried in order (default:\n"
                "$TROUPE_NODE, $TROUPE_LISTEN or 127.0.0.1:7700)"),
    DURATION_OPTION("timeout", &common.timeout_ms, "how long to wait for a reply: 500ms, 5s, 2m"),
    TEXT_OPTION("tls-ca", &tls.ca, "FILE", "CA certificate of the cluster ($TROUPE_TLS_CA)"),
    TEXT_OPTION("tls-cert", &tls.certificate, "FILE", "TLS client certificate ($TROUPE_TLS_CERT)"),
    TEXT_OPTION("tls-key", &tls.key, "FILE", "TLS client key ($TROUPE_TLS_KEY)"),
    TEXT_OPTION("cluster-secret-file", &tls.secret, "FILE",
                "cluster secret, instead of certificates\n"
                "($TROUPE_CLUSTER_SECRET_FILE; or the secret itself in $TROUPE_SECRET)"),
    TEXT_OPTION("token-file", &token_file, "FILE",
                "token or JWT, for nodes with an ACL ($TROUPE_TOKEN_FILE)"),
    TEXT_OPTION("user", &user, "NAME", "impersonate this user; requires the impersonate role"),
    FLAG_OPTION("json", &common.json, "print machine-readable JSON"),
    {0},
};

const char *options_node(void)
{
    const char *node = setting_of("TROUPE_NODE");
    if (node == NULL)
        node = setting_of("TROUPE_LISTEN");
    return node != NULL ? node : "127.0.0.1:7700";
}

static void set_common(uint32_t timeout_ms)
{
    common = (struct common){
        .node = options_node(),
        .timeout_ms = timeout_ms,
    };
    tls = (struct troupe_client_tls){
        .ca = setting_of("TROUPE_TLS_CA"),
        .certificate = setting_of("TROUPE_TLS_CERT"),
        .key = setting_of("TROUPE_TLS_KEY"),
        .secret = setting_of("TROUPE_CLUSTER_SECRET_FILE"),
    };
    token_file = setting_of("TROUPE_TOKEN_FILE");
    user = NULL;
}

struct common options_default_common(uint32_t timeout_ms)
{
    set_common(timeout_ms);
    return common;
}

int options_common_words(const char *word)
{
    size_t len = strcspn(word, "=");
    for (const struct option *o = common_options; o->name != NULL; o++)
        if (strncmp(word, "--", 2) == 0 && strlen(o->name) == len - 2 &&
            memcmp(o->name, word + 2, len - 2) == 0)
            return o->type == OPTION_FLAG ? word[len] == '\0' : word[len] == '=' ? 1 : 2;
    return 0;
}

static bool is_given(const char *path)
{
    return path != NULL && path[0] != '\0';
}

struct troupe_client_options options_client(const char *addresses)
{
    if (!is_given(tls.ca) && tls.secret == NULL && is_given(getenv(TLS_SECRET_VARIABLE)))
        tls.secret = TLS_SECRET_IN_VARIABLE;
    bool any =
        is_given(tls.ca) || is_given(tls.certificate) || is_given(tls.key) || is_given(tls.secret);
    return (struct troupe_client_options){
        .addresses = addresses, .tls = any ? &tls : NULL, .token_file = token_file};
}

int options_open(struct troupe_client **client, const struct troupe_client_options *options,
                 char *errmsg, size_t errmsg_bytes)
{
    int rc = troupe_client_open(client, options, errmsg, errmsg_bytes);
    if (rc != 0 || troupe_client_set_user(*client, user) == 0)
        return rc;
    troupe_client_close(*client);
    *client = NULL;
    snprintf(errmsg, errmsg_bytes, "--user: a user name must have 1 to 255 bytes");
    return TROUPE_EINVAL;
}

/* Returns option i of a command: its own come first. NULL: it has not so many. */
static const struct option *option_at(const struct usage *u, size_t i)
{
    const struct option *o = u->options;
    for (; o != NULL && o->name != NULL; o++)
        if (i-- == 0)
            return o;
    for (o = common_options; u->common != NULL && o->name != NULL; o++)
        if (i-- == 0)
            return o;
    return NULL;
}

/* ---- mistakes ---- */

static char last_error[1024];

int usage_error(const char *command, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(last_error, sizeof last_error, format, args);
    va_end(args);
    fprintf(stderr, "troupe %s: %s\nSee `troupe %s --help`.\n", command, last_error, command);
    return EXIT_USAGE;
}

const char *usage_last_error(void)
{
    return last_error;
}

/* ---- help ---- */

/* Prints the default of a time as it would be written: "5s". Zero means that it is not set. */
static void print_default(const struct option *o)
{
    uint32_t ms = *(const uint32_t *)o->target;
    if (ms == 0)
        return;
    if (ms % 1000 == 0)
        printf(" (default %us)", ms / 1000);
    else
        printf(" (default %ums)", ms);
}

static void print_option(const char *name, const char *value, const char *help,
                         const struct option *o)
{
    int width = printf("  --%s", name);
    if (o != NULL && o->type == OPTION_CHOICE)
        for (int i = 0; o->choices[i] != NULL; i++)
            width += printf("%s%s", i == 0 ? " " : "|", o->choices[i]);
    else if (value != NULL)
        width += printf("%s%s", value[0] == '[' ? "" : " ", value);
    if (width >= HELP_COLUMN) {
        putchar('\n');
        width = 0;
    }
    printf("%*s", HELP_COLUMN - width, "");
    for (const char *p = help; *p != '\0'; p++) {
        putchar(*p);
        if (*p == '\n')
            printf("%*s", HELP_COLUMN, "");
    }
    if (o != NULL && o->type == OPTION_DURATION)
        print_default(o);
    putchar('\n');
}

static void print_help(const struct usage *u)
{
    printf("Usage: troupe %s %s\n\n%s\n\nOptions:\n", u->command, u->arguments, u->about);
    const struct option *o;
    for (size_t i = 0; (o = option_at(u, i)) != NULL; i++)
        print_option(o->name, o->value, o->help, o);
    print_option("help", NULL, "show this help", NULL);
    if (u->epilogue != NULL)
        printf("\n%s\n", u->epilogue);
}

/* ---- one option ---- */

static int set_number(const struct usage *u, const struct option *o, const char *value)
{
    char *end = NULL;
    errno = 0;
    unsigned long number = strtoul(value, &end, 10);
    if (!isdigit((unsigned char)value[0]) || *end != '\0' || errno != 0 || number < o->min ||
        number > o->max)
        return usage_error(u->command, "--%s must be a number from %u to %u, not \"%s\"", o->name,
                           o->min, o->max, value);
    *(uint32_t *)o->target = (uint32_t)number;
    return OPTIONS_GO_ON;
}

static int set_choice(const struct usage *u, const struct option *o, const char *value)
{
    char known[256] = "";
    for (int i = 0; o->choices[i] != NULL; i++) {
        if (strcmp(o->choices[i], value) == 0) {
            *(int *)o->target = i;
            return OPTIONS_GO_ON;
        }
        size_t used = strlen(known);
        snprintf(known + used, sizeof known - used, "%s%s", i == 0 ? "" : ", ", o->choices[i]);
    }
    return usage_error(u->command, "--%s must be one of %s, not \"%s\"", o->name, known, value);
}

static int add_text(const struct usage *u, const struct option *o, const char *value)
{
    struct option_texts *texts = o->target;
    if (texts->n == OPTION_TEXTS_MAX)
        return usage_error(u->command, "--%s can be given at most %d times", o->name,
                           OPTION_TEXTS_MAX);
    texts->all[texts->n++] = value;
    return OPTIONS_GO_ON;
}

static int set_option(const struct usage *u, const struct option *o, const char *value)
{
    switch (o->type) {
    case OPTION_FLAG:
        *(bool *)o->target = true;
        return OPTIONS_GO_ON;
    case OPTION_TEXT:
        *(const char **)o->target = value;
        return OPTIONS_GO_ON;
    case OPTION_TEXTS:
        return add_text(u, o, value);
    case OPTION_NUMBER:
        return set_number(u, o, value);
    case OPTION_CHOICE:
        return set_choice(u, o, value);
    case OPTION_PERIOD:
    case OPTION_DURATION:
        if (value == NULL) {
            *(uint32_t *)o->target = o->standard;
            return OPTIONS_GO_ON;
        }
        if (!duration_parse(value, o->target))
            return usage_error(u->command,
                               "--%s must be a time like 500ms, 5s or 2m, at most 1h, not \"%s\"",
                               o->name, value);
        return OPTIONS_GO_ON;
    }
    return OPTIONS_GO_ON;
}

static int unknown_option(const struct usage *u, const char *name)
{
    const char *names[OPTIONS_MAX];
    size_t n = 0;
    const struct option *o;
    for (; n < OPTIONS_MAX - 1 && (o = option_at(u, n)) != NULL; n++)
        names[n] = o->name;
    names[n++] = "help";
    const char *meant = near_find(name, names, n);
    if (meant != NULL)
        return usage_error(u->command, "unknown option --%s; did you mean --%s?", name, meant);
    return usage_error(u->command, "unknown option --%s", name);
}

/* Sets the option at argv[*i], which begins with two dashes; *i ends at the last word it has taken.
 */
static int parse_option(const struct usage *u, int argc, char **argv, int *i)
{
    char name[64];
    const char *text = argv[*i] + 2, *equals = strchr(text, '=');
    size_t len = equals == NULL ? strlen(text) : (size_t)(equals - text);
    snprintf(name, sizeof name, "%.*s", (int)len, text);
    const struct option *o;
    for (size_t k = 0; (o = option_at(u, k)) != NULL && strcmp(o->name, name) != 0;)
        k++;
    if (o == NULL)
        return unknown_option(u, name);
    const char *value = equals == NULL ? NULL : equals + 1;
    if (o->type == OPTION_FLAG && value != NULL)
        return usage_error(u->command, "--%s takes no value", name);
    bool may_follow = o->type == OPTION_PERIOD && value == NULL && *i + 1 < argc;
    if (may_follow && isdigit((unsigned char)argv[*i + 1][0]))
        value = argv[++*i];
    if (o->type != OPTION_FLAG && o->type != OPTION_PERIOD && value == NULL) {
        if (*i + 1 >= argc)
            return usage_error(u->command, "--%s needs a value: --%s %s", name, name, o->value);
        value = argv[++*i];
    }
    return set_option(u, o, value);
}

/* The shell splits JSON without quotes at its blanks, and takes the quotes in it away. */
static int too_many(const struct usage *u, const char *word, const char *before)
{
    if (before[0] == '{' || before[0] == '[')
        return usage_error(u->command, "unexpected argument \"%s\": put the JSON in single quotes",
                           word);
    return usage_error(u->command, "unexpected argument \"%s\"; usage: troupe %s %s", word,
                       u->command, u->arguments);
}

int options_parse(const struct usage *u, int argc, char **argv, char **arguments, int *n)
{
    bool options_over = false;
    *n = 0;
    if (u->common != NULL)
        set_common(u->common->timeout_ms);
    for (int i = 1; i < argc; i++) {
        const char *word = argv[i];
        if (options_over || word[0] != '-' || word[1] == '\0') {
            if (*n == u->arguments_max)
                return too_many(u, word, *n > 0 ? arguments[*n - 1] : "");
            arguments[(*n)++] = argv[i];
        } else if (strcmp(word, "--") == 0) {
            options_over = true;
        } else if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
            print_help(u);
            return EXIT_OK;
        } else if (word[1] != '-') {
            return usage_error(u->command, "unknown option %s", word);
        } else {
            int rc = parse_option(u, argc, argv, &i);
            if (rc != OPTIONS_GO_ON)
                return rc;
        }
    }
    if (*n < u->arguments_min)
        return usage_error(u->command, "an argument is missing; usage: troupe %s %s", u->command,
                           u->arguments);
    if (u->common != NULL)
        *u->common = common;
    return OPTIONS_GO_ON;
}
