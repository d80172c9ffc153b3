/* --help and --print-config. */
#include <string.h>

#include "common/base/text.h"
#include "node/shell/config/config_impl.h"
#include "storage/url.h"

enum { HELP_COLUMN = 34, HELP_WIDTH = 100 };

static const char *value_name(const struct config_option *o)
{
    switch (o->type) {
    case CONFIG_TEXT:
    case CONFIG_LIST:
        return "TEXT";
    case CONFIG_COMMANDS:
        return "COMMAND";
    case CONFIG_NAME:
        return "NAME";
    case CONFIG_ADDRESS:
        return "HOST:PORT";
    case CONFIG_CHOICE:
        return o->choices;
    case CONFIG_DURATION:
        return "TIME";
    case CONFIG_SIZE:
        return "SIZE";
    case CONFIG_BOOL:
        return "on|off";
    default:
        return "N";
    }
}

/* Words of text from column HELP_COLUMN on, wrapped. */
static void print_wrapped(FILE *out, const char *text)
{
    size_t column = HELP_COLUMN;
    while (*text != '\0') {
        size_t len = strcspn(text, " ");
        if (column > HELP_COLUMN && column + 1 + len > HELP_WIDTH) {
            fprintf(out, "\n%*s", HELP_COLUMN, "");
            column = HELP_COLUMN;
        }
        column += (size_t)fprintf(out, "%s%.*s", column > HELP_COLUMN ? " " : "", (int)len, text);
        text += len + (text[len] == ' ');
    }
    fputc('\n', out);
}

static void print_option(FILE *out, const char *name, const char *value, const char *help,
                         const char *fallback)
{
    char head[128], text[512];
    snprintf(head, sizeof head, "  --%s %s", name, value);
    snprintf(text, sizeof text, "%s%s%s%s", help, fallback[0] == '\0' ? "" : " [", fallback,
             fallback[0] == '\0' ? "" : "]");
    fprintf(out, "%-*s", HELP_COLUMN, head);
    if (strlen(head) >= HELP_COLUMN)
        fprintf(out, "\n%*s", HELP_COLUMN, "");
    print_wrapped(out, text);
}

void config_help(FILE *out)
{
    fputs("troupe-node: runs the entities of a cluster\n\n"
          "  troupe-node --kinds FILE.so [options]       run a node with C plugins\n"
          "  troupe-node --worker COMMAND [options]      run a node with TypeScript or Python "
          "workers\n"
          "  troupe-node migrate [--dry-run] [options]   upgrade the store's schema\n"
          "  troupe-node copy --from STORE --to STORE    copy the cluster to another store\n"
          "  troupe-node recover [options]               mark old nodes as dead after a restore\n"
          "  troupe-node drop-cluster NAME [--yes] [options]   remove a cluster from the store\n"
          "  troupe-node --print-config [options]        print the effective settings and exit\n"
          "  troupe-node --help | --version\n\n"
          "You can also set each option in a file (lease-ttl = 5s) or in the environment\n"
          "(TROUPE_LEASE_TTL=5s). Flags override the environment, which overrides the file.\n\n",
          out);
    print_option(out, "config", "FILE",
                 "configuration file in INI format; also set by TROUPE_CONFIG", "");
    print_option(out, "instance", "N",
                 "flag only: run node N (0 to 99) of several separate services that share the "
                 "configuration file, with its own name, ports and files",
                 "");
    for (size_t i = 0; i < CONFIG_OPTIONS_N; i++) {
        const struct config_option *o = &CONFIG_OPTIONS[i];
        print_option(out, o->name, value_name(o), o->help, o->fallback);
    }
    fputs("\n"
          "On SIGTERM or SIGINT, the node moves its entities to other nodes, saves all changes,\n"
          "releases its lease and exits. On SIGHUP, it reloads credentials, the ACL and workers.\n"
          "Running tasks delay the exit by up to task-grace; a further SIGINT aborts them.\n\n"
          "Exit codes:\n"
          "   0  stopped cleanly\n"
          "   2  invalid usage or settings\n"
          "   3  the store is unreachable, incompatible or replaced, or does not contain the "
          "cluster\n"
          "   4  a running node has the same name; for recover, drop-cluster and copy: nodes are "
          "running\n"
          "   5  an address is in use or cannot be bound\n"
          "   6  a plugin cannot be loaded, or the code is invalid or would hide stored data\n"
          "   7  workers did not start within worker-wait\n"
          "  70  internal error, unsaved changes after stop-timeout, or a kind escalated its "
          "crashes\n",
          out);
}

/* One setting for each line; one without a value if there is none. */
static void print_lines(FILE *out, const char *name, const char *lines)
{
    do {
        size_t len = strcspn(lines, "\n");
        fprintf(out, "%s = %.*s\n", name, (int)len, lines);
        lines += len + (lines[len] == '\n');
    } while (*lines != '\0');
}

/* Returns the quotation marks without which a part of the text would be read as a comment, or a
 * mark of its own would be lost. */
static const char *quotes_for(const char *text)
{
    bool needed = text_quote(text) > 0 || strstr(text, " #") != NULL || strstr(text, " ;") != NULL;
    return !needed ? "" : strchr(text, '"') == NULL ? "\"" : "'";
}

void config_print(const struct config *config, FILE *out)
{
    fputs("[node]\n", out);
    for (size_t i = 0; i < CONFIG_OPTIONS_N; i++) {
        const struct config_option *o = &CONFIG_OPTIONS[i];
        const void *value = (const char *)config + o->offset;
        char text[CONFIG_TEXT_BYTES + 8];
        const char *quotes = "";
        switch (o->type) {
        case CONFIG_COMMANDS:
            print_lines(out, o->name, value);
            continue;
        case CONFIG_TEXT:
        case CONFIG_LIST:
        case CONFIG_NAME:
        case CONFIG_ADDRESS:
        case CONFIG_CHOICE:
            if (value == config->store)
                store_url_show(value, text, sizeof text);
            else
                snprintf(text, sizeof text, "%s", (const char *)value);
            quotes = quotes_for(text);
            break;
        case CONFIG_BOOL:
            snprintf(text, sizeof text, "%s", *(const bool *)value ? "on" : "off");
            break;
        default:
            config__format(o, *(const uint64_t *)value, text);
        }
        fprintf(out, "%s = %s%s%s\n", o->name, quotes, text, quotes);
    }
}
