/* Values: what each type of option takes, and what it says to anything else. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/nearest.h"
#include "common/base/text.h"
#include "common/os/settings_file.h"
#include "node/shell/config/config_impl.h"
#include "troupe/error.h"

enum { NEAR_ENOUGH = 4, PORT_MAX = 65535, IPC_PATH_BYTES_MAX = 100 };

int config__fail(char errmsg[CONFIG_ERRMSG_BYTES], const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(errmsg, CONFIG_ERRMSG_BYTES, format, args);
    va_end(args);
    return TROUPE_EINVAL;
}

static void *field(struct config *config, const struct config_option *o)
{
    return (char *)config + o->offset;
}

/* ---- numbers with units ---- */

struct unit {
    const char *suffix;
    uint64_t factor;
};

/* The largest first. size_factor knows the other ways to write a size. */
static const struct unit DURATIONS[] = {
    {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}, {NULL, 0}};
static const struct unit SIZES[] = {
    {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1024}, {"B", 1}, {NULL, 0}};
static const struct unit COUNTS[] = {{"", 1}, {"k", 1000}, {"M", 1000000}, {NULL, 0}};

static const struct unit *units_of(const struct config_option *o)
{
    return o->type == CONFIG_DURATION ? DURATIONS : o->type == CONFIG_SIZE ? SIZES : COUNTS;
}

static const char *expected(const struct config_option *o)
{
    return o->type == CONFIG_DURATION ? "a duration like 500ms, 5s, 10m or 1h"
           : o->type == CONFIG_SIZE   ? "a size like 512M or 4GiB"
           : o->choices != NULL       ? "a number or auto"
                                      : "a number";
}

void config__format(const struct config_option *o, uint64_t value, char text[CONFIG_VALUE_BYTES])
{
    const struct unit *u = units_of(o);
    while (u[1].suffix != NULL && (value % u->factor != 0 || value < u->factor))
        u++;
    snprintf(text, CONFIG_VALUE_BYTES, "%" PRIu64 "%s", value / u->factor,
             value == 0 ? "" : u->suffix);
}

static const char DIGITS[] = "0123456789";

/* A number as it was typed, such as "1,5 GB". */
struct typed {
    char text[CONFIG_TEXT_BYTES];
    const char *number; /* with its sign for decimals, and a NUL behind it */
    int whole_len;      /* digits before that sign */
    const char *decimals;
    char unit[16]; /* cut off if it is longer than any that is known */
};

/* Returns false if the text does not begin with a number. */
static bool split(struct typed *t, const char *text)
{
    if ((size_t)snprintf(t->text, sizeof t->text, "%s", text) >= sizeof t->text)
        return false;
    text_plain_blanks(t->text);
    char *begin = text_trim(t->text), *end = begin + strspn(begin, DIGITS);
    t->number = begin;
    t->whole_len = (int)(end - begin);
    end += (*end == '.' || *end == ',') && isdigit((unsigned char)end[1]);
    t->decimals = end;
    end += strspn(end, DIGITS);
    snprintf(t->unit, sizeof t->unit, "%s", text_skip(end));
    *end = '\0';
    return end > begin;
}

static bool is_rate(const struct config_option *o)
{
    return strstr(o->name, "bytes-per-s") != NULL;
}

/* Returns the factor of M, MB, Mi, MiB and their like in any case; 0: it is no unit. All count in
 * 1024s, as for PostgreSQL and Docker. */
static uint64_t size_factor(const struct config_option *o, const char *unit)
{
    static const char prefixes[] = "KMGT";
    static const char *const rests[] = {"", "B", "i", "iB", "byte", "bytes"};
    const char *prefix = *unit == '\0' ? NULL : strchr(prefixes, toupper((unsigned char)*unit));
    const char *rest = unit + (prefix != NULL);
    size_t len = strlen(rest);
    if (is_rate(o) && len >= 2 && strcmp(rest + len - 2, "/s") == 0)
        len -= 2;
    for (size_t i = 0; i < sizeof rests / sizeof rests[0]; i++) {
        if (len == strlen(rests[i]) && strncasecmp(rest, rests[i], len) == 0)
            return prefix != NULL ? UINT64_C(1024) << 10 * (prefix - prefixes) : rests[i][0] != 'i';
    }
    return 0;
}

/* Returns 0 if the setting has no such unit. */
static uint64_t factor_of(const struct config_option *o, const char *unit)
{
    if (o->type == CONFIG_SIZE)
        return size_factor(o, unit);
    const struct unit *u = units_of(o);
    while (u->suffix != NULL && strcmp(u->suffix, unit) != 0)
        u++;
    return *unit == '\0' ? 1 : u->factor;
}

/* Networks are measured in bits, so "Mb" is in doubt where the setting is a rate. */
static bool may_be_bits(const struct config_option *o, const char *unit)
{
    if (o->type != CONFIG_SIZE)
        return false;
    return strstr(unit, "bit") != NULL || strstr(unit, "bps") != NULL ||
           (is_rate(o) && isupper((unsigned char)unit[0]) && unit[1] == 'b' && unit[2] != 'y');
}

/* A few bytes of memory nobody can mean. The name of handoff-bytes-per-s has the unit. */
static bool lacks_unit(const struct config_option *o, const struct typed *t)
{
    if (t->unit[0] != '\0' || strpbrk(t->number, "123456789") == NULL)
        return false;
    return o->type == CONFIG_DURATION ||
           (o->type == CONFIG_SIZE && strtoull(t->number, NULL, 10) < 1 << 20 && !is_rate(o));
}

/* "1,024" is about a thousand in some countries, and about one in others; so is "1.024". */
static bool may_be_thousands(const struct typed *t)
{
    return strlen(t->decimals) == 3 && t->whole_len >= 1 && t->whole_len <= 3 &&
           t->number[0] != '0';
}

static bool has_groups(const struct typed *t)
{
    const char *next = t->unit + (t->unit[0] != '\0' && strchr(".,_'", t->unit[0]) != NULL);
    return strspn(next, DIGITS) == 3;
}

static int refuse_unit(const struct config_option *o, const char *text, const struct typed *t,
                       char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (has_groups(t))
        return config__fail(errmsg, "%s: '%.80s' has separators between digits: remove them",
                            o->name, text);
    if (may_be_bits(o, t->unit))
        return config__fail(errmsg, "%s: '%.80s' looks like bits: specify bytes, like 64MiB",
                            o->name, text);
    return config__fail(errmsg, "%s: '%.80s' is not %s", o->name, text, expected(o));
}

/* Refuses a number that can be read in two ways. */
static int check_typed(const struct config_option *o, const char *text, const struct typed *t,
                       char errmsg[CONFIG_ERRMSG_BYTES])
{
    bool is_size = o->type == CONFIG_SIZE;
    if (may_be_thousands(t))
        return config__fail(errmsg,
                            "%s: in '%.80s' the '%c' could be a thousands or decimal separator: "
                            "write %.*s%s%s, or %.*s.%s0%s",
                            o->name, text, t->number[t->whole_len], t->whole_len, t->number,
                            t->decimals, t->unit, t->whole_len, t->number, t->decimals, t->unit);
    if (!lacks_unit(o, t))
        return 0;
    if (is_size && t->decimals[0] != '\0')
        return config__fail(errmsg, "%s: %.20s has no unit: write %.20sM, or %.20sG", o->name,
                            t->number, t->number, t->number);
    const char *size_unit = strtoull(t->number, NULL, 10) > o->max >> 20 ? "K" : "M";
    return config__fail(errmsg, "%s: %.20s has no unit: write %.20s%s, or %.20s%s", o->name,
                        t->number, t->number, is_size ? size_unit : "s", t->number,
                        is_size ? "B for bytes" : "ms");
}

/* Returns the decimals' share of the factor, rounded down; `exact` says whether nothing was left.
 */
static uint64_t fraction_of(const char *decimals, uint64_t factor, bool *exact)
{
    uint64_t share = 0;
    *exact = true;
    for (size_t i = strlen(decimals); i-- > 0;) {
        share += (uint64_t)(decimals[i] - '0') * factor;
        *exact = *exact && share % 10 == 0;
        share /= 10;
    }
    return share;
}

static int set_number(struct config *config, const struct config_option *o, const char *text,
                      char errmsg[CONFIG_ERRMSG_BYTES])
{
    char min[CONFIG_VALUE_BYTES], max[CONFIG_VALUE_BYTES];
    struct typed t;
    bool exact;
    if (o->choices != NULL && strcasecmp(text, o->choices) == 0) {
        *(uint64_t *)field(config, o) = CONFIG_AUTO;
        return 0;
    }
    if (!split(&t, text))
        return config__fail(errmsg, "%s: '%.80s' is not %s", o->name, text, expected(o));
    uint64_t factor = factor_of(o, t.unit);
    if (factor == 0 || may_be_bits(o, t.unit))
        return refuse_unit(o, text, &t, errmsg);
    if (check_typed(o, text, &t, errmsg) != 0)
        return TROUPE_EINVAL;
    errno = 0;
    uint64_t n = strtoull(t.number, NULL, 10);
    uint64_t fraction = fraction_of(t.decimals, factor, &exact), value = n * factor + fraction;
    bool is_huge = errno == ERANGE || n > (UINT64_MAX - fraction) / factor;
    /* 0.1G is rounded down to bytes, but never to 0, which switches things off. */
    if (!exact && (o->type != CONFIG_SIZE || factor == 1 || value == 0))
        return config__fail(errmsg, "%s: %.80s is not a whole number%s", o->name, text,
                            o->type == CONFIG_DURATION ? " of milliseconds"
                            : o->type == CONFIG_SIZE   ? " of bytes"
                                                       : "");
    if (is_huge || value < o->min || value > o->max) {
        config__format(o, o->min, min);
        config__format(o, o->max, max);
        return config__fail(errmsg, "%s: %.80s is out of range: expected %s to %s", o->name, text,
                            min, max);
    }
    *(uint64_t *)field(config, o) = value;
    return 0;
}

/* ---- texts ---- */

static int set_text(struct config *config, const struct config_option *o, const char *text,
                    bool append, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char *to = field(config, o);
    size_t at = append ? strlen(to) : 0, len = strlen(text);
    bool lines = o->type == CONFIG_COMMANDS;
    for (const char *p = text; *p != '\0'; p++) {
        if (iscntrl((unsigned char)*p) && !(lines && *p == '\n'))
            return config__fail(errmsg, "%s: the value contains a control character", o->name);
    }
    if (at + (at > 0) + len > o->max || len < o->min)
        return config__fail(errmsg, "%s: must have %" PRIu64 " to %" PRIu64 " bytes", o->name,
                            o->min, o->max);
    if (at > 0)
        to[at++] = lines ? '\n' : ',';
    memcpy(to + at, text, len + 1);
    return 0;
}

/* Names go into logs, tables, labels: plain ones only. */
static int set_name(struct config *config, const struct config_option *o, const char *text,
                    char errmsg[CONFIG_ERRMSG_BYTES])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    if (text[strspn(text, allowed)] != '\0' || text[0] == '.' || text[0] == '-')
        return config__fail(errmsg,
                            "%s: '%.80s' is not a valid name: use letters, digits, '.', '_' and "
                            "'-', and do not start with '.' or '-'",
                            o->name, text);
    return set_text(config, o, text, false, errmsg);
}

/* What is wrong with HOST:PORT, or NULL. */
static const char *address_fault(const struct config_option *o, const char *text)
{
    const char *colon = strrchr(text, ':');
    if (colon == NULL)
        return "is not HOST:PORT, such as 127.0.0.1:7700";
    if (colon == text)
        return "has no host: use 0.0.0.0:PORT for all interfaces";
    bool bracketed = text[0] == '[' && colon[-1] == ']';
    if (!bracketed && memchr(text, ':', (size_t)(colon - text)) != NULL)
        return "looks like IPv6, which needs brackets: [::1]:7700";
    char *end;
    unsigned long port = strtoul(colon + 1, &end, 10);
    if (!isdigit((unsigned char)colon[1]) || *end != '\0' || port > PORT_MAX || port < o->min)
        return o->min > 0 ? "needs a port from 1 to 65535"
                          : "needs a port from 0 to 65535, where 0 picks a free port";
    return strpbrk(text, " ,/") != NULL ? "is not HOST:PORT" : NULL;
}

static int set_address(struct config *config, const struct config_option *o, const char *text,
                       char errmsg[CONFIG_ERRMSG_BYTES])
{
    char *to = field(config, o);
    bool ipc = strncmp(text, "ipc:///", 7) == 0;
    if (strncmp(text, "tcp://", 6) == 0)
        text += 6;
    const char *fault = strlen(text) > o->max                      ? "is too long"
                        : ipc && strlen(text) > IPC_PATH_BYTES_MAX ? "is too long for a socket"
                        : ipc                                      ? NULL
                        : strstr(text, "://") != NULL ? "is neither HOST:PORT nor ipc:///PATH"
                        : text[0] == '\0' && o->fallback[0] == '\0' ? NULL
                                                                    : address_fault(o, text);
    if (fault != NULL)
        return config__fail(errmsg, "%s: '%.80s' %s", o->name, text, fault);
    memcpy(to, text, strlen(text) + 1);
    return 0;
}

/* ---- choices ---- */

static bool is_choice(const char *choices, const char *text)
{
    size_t len = strlen(text);
    if (strchr(text, '|') != NULL)
        return false;
    for (const char *p = choices; p != NULL; p = strchr(p, '|')) {
        p += *p == '|';
        if (len > 0 && strncasecmp(p, text, len) == 0 && (p[len] == '|' || p[len] == '\0'))
            return true;
    }
    return false;
}

static const char ON[] = "on|true|yes|1", OFF[] = "off|false|no|0";

/* A choice that has both on and off takes all spellings of a switch. */
static int set_choice(struct config *config, const struct config_option *o, const char *text,
                      char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (is_choice(o->choices, "on") && is_choice(o->choices, "off"))
        text = is_choice(ON, text) ? "on" : is_choice(OFF, text) ? "off" : text;
    if (!is_choice(o->choices, text))
        return config__fail(errmsg, "%s: '%.80s' is not one of %s", o->name, text, o->choices);
    char *to = field(config, o);
    memset(to, 0, CONFIG_TEXT_BYTES); /* equal settings have equal bytes */
    for (size_t i = 0; text[i] != '\0'; i++)
        to[i] = (char)tolower((unsigned char)text[i]);
    return 0;
}

static int set_bool(struct config *config, const struct config_option *o, const char *text,
                    char errmsg[CONFIG_ERRMSG_BYTES])
{
    bool on = is_choice(ON, text);
    if (!on && !is_choice(OFF, text))
        return config__fail(errmsg, "%s: '%.80s' is neither on nor off", o->name, text);
    *(bool *)field(config, o) = on;
    return 0;
}

/* A store's url that was given to another option: errors would repeat its password. */
static bool is_astray(const struct config_option *o, const char *text)
{
    return strcmp(o->name, "store") != 0 &&
           (strncmp(text, "postgres://", 11) == 0 || strncmp(text, "postgresql://", 13) == 0);
}

/* Returns the name of the file that the node makes if it is not there; NULL: the setting has none.
 * A wrong name of a file that is only read shows by itself. */
static const char *file_to_make(const struct config_option *o, const char *text)
{
    static const char scheme[] = "sqlite:";
    const char *path = strcmp(o->name, "audit-file") == 0 ? text : NULL;
    if (strcmp(o->name, "store") == 0 && strncmp(text, scheme, sizeof scheme - 1) == 0)
        path = text + sizeof scheme - 1;
    if (path == NULL || settings_is_file(text))
        return NULL;
    return strrchr(path, '/') == NULL ? path : strrchr(path, '/') + 1;
}

/* Returns what is in a file's name that was hardly meant as a part of it, or NULL. Files of
 * variables, as Docker and systemd read them, leave comments in the values, too. */
static const char *stray_part(const char *name)
{
    char plain[CONFIG_TEXT_BYTES];
    snprintf(plain, sizeof plain, "%s", name);
    text_plain_blanks(plain);
    size_t len = strlen(plain);
    if (len == 0)
        return NULL;
    if (plain[0] == '#' || strstr(plain, " #") != NULL || strstr(plain, "# ") != NULL ||
        strstr(plain, " ;") != NULL || strstr(plain, "; ") != NULL)
        return "a comment";
    if (text_quote(plain) > 0 || strchr(plain, '"') != NULL)
        return "quotation marks";
    if (strchr(plain, '?') != NULL)
        return "options";
    if (plain[0] == ' ' || plain[len - 1] == ' ')
        return "a leading or trailing space";
    return strchr(";,", plain[len - 1]) != NULL ? "a trailing separator" : NULL;
}

int config__set(struct config *config, const struct config_option *o, const char *text, bool append,
                char errmsg[CONFIG_ERRMSG_BYTES])
{
    if (is_astray(o, text))
        return config__fail(errmsg, "%s: the value is a database URL; use the store setting for it",
                            o->name);
    const char *file = file_to_make(o, text), *stray = file == NULL ? NULL : stray_part(file);
    if (stray != NULL)
        return config__fail(errmsg,
                            "%s: this would create a file '%.200s', with %s: specify only the file "
                            "name. If the name is intended, create the file empty first",
                            o->name, file, stray);
    switch (o->type) {
    case CONFIG_TEXT:
    case CONFIG_LIST:
    case CONFIG_COMMANDS:
        return set_text(config, o, text, append, errmsg);
    case CONFIG_NAME:
        return set_name(config, o, text, errmsg);
    case CONFIG_ADDRESS:
        return set_address(config, o, text, errmsg);
    case CONFIG_CHOICE:
        return set_choice(config, o, text, errmsg);
    case CONFIG_BOOL:
        return set_bool(config, o, text, errmsg);
    default:
        return set_number(config, o, text, errmsg);
    }
}

/* ---- keys ---- */

/* lease_ttl and LEASE_TTL are lease-ttl. */
static void normalize(const char *key, char out[CONFIG_KEY_BYTES])
{
    size_t n = 0;
    for (; key[n] != '\0' && n < CONFIG_KEY_BYTES - 1; n++)
        out[n] = key[n] == '_' ? '-' : (char)tolower((unsigned char)key[n]);
    out[n] = '\0';
}

const struct config_option *config__find(const char *key)
{
    char normal[CONFIG_KEY_BYTES];
    normalize(key, normal);
    for (size_t i = 0; i < CONFIG_OPTIONS_N; i++) {
        if (strcmp(CONFIG_OPTIONS[i].name, normal) == 0)
            return &CONFIG_OPTIONS[i];
    }
    return NULL;
}

static const char *nearest_option(const char *key)
{
    size_t best = NEAR_ENOUGH;
    const char *name = NULL;
    for (size_t i = 0; i < CONFIG_OPTIONS_N; i++) {
        size_t d = nearest_distance(key, CONFIG_OPTIONS[i].name);
        if (d < best) {
            best = d;
            name = CONFIG_OPTIONS[i].name;
        }
    }
    return name;
}

int config__unknown(const char *what, const char *key, char errmsg[CONFIG_ERRMSG_BYTES])
{
    char normal[CONFIG_KEY_BYTES];
    normalize(key, normal);
    const char *near = nearest_option(normal);
    if (near != NULL)
        return config__fail(errmsg, "unknown %s '%.80s'; did you mean '%s'?", what, key, near);
    return config__fail(errmsg, "unknown %s '%.80s'; see troupe-node --help", what, key);
}
