/* Options, declared: one table gives the parsing, the help text and the "did you mean". */
#ifndef TROUPE_TOOLS_CLI_COMMON_OPTIONS_H
#define TROUPE_TOOLS_CLI_COMMON_OPTIONS_H

#include "tools/cli/common/cli.h"

#include <stddef.h>

#include "troupe/client.h"

enum option_type {
    OPTION_FLAG,     /* bool */
    OPTION_TEXT,     /* const char * */
    OPTION_TEXTS,    /* struct option_texts: it may be given several times */
    OPTION_NUMBER,   /* uint32_t, from min to max */
    OPTION_DURATION, /* uint32_t, in ms */
    OPTION_CHOICE,   /* int, an index into choices */
    OPTION_PERIOD,   /* uint32_t, in ms; the value may be left out and is `standard` then. A word
                        that begins with a digit is its value: not for commands with arguments */
};

enum { OPTION_TEXTS_MAX = 256 };

struct option_texts {
    const char *all[OPTION_TEXTS_MAX];
    size_t n;
};

struct option {
    const char *name; /* without the dashes */
    void *target;
    const char *value; /* the value's name in the help; NULL for flags. tools/dev/manual completes
                          files for FILE, folders for DIR, and the words of a|b|c */
    const char *help;
    const char *const *choices; /* ends with NULL */
    enum option_type type;
    uint32_t min, max, standard;
};

/* Options, for the list of a command. */
#define FLAG_OPTION(name, target, help)                                                            \
    {                                                                                              \
        name, target, NULL, help, NULL, OPTION_FLAG, 0, 0, 0                                       \
    }
#define TEXT_OPTION(name, target, value, help)                                                     \
    {                                                                                              \
        name, target, value, help, NULL, OPTION_TEXT, 0, 0, 0                                      \
    }
#define TEXTS_OPTION(name, target, value, help)                                                    \
    {                                                                                              \
        name, target, value, help, NULL, OPTION_TEXTS, 0, 0, 0                                     \
    }
#define NUMBER_OPTION(name, target, min, max, value, help)                                         \
    {                                                                                              \
        name, target, value, help, NULL, OPTION_NUMBER, min, max, 0                                \
    }
#define CHOICE_OPTION(name, target, choices, value, help)                                          \
    {                                                                                              \
        name, target, value, help, choices, OPTION_CHOICE, 0, 0, 0                                 \
    }
#define DURATION_OPTION(name, target, help)                                                        \
    {                                                                                              \
        name, target, "TIME", help, NULL, OPTION_DURATION, 0, 0, 0                                 \
    }

struct usage {
    const char *command;   /* "call" */
    const char *arguments; /* "KIND/ID METHOD [PAYLOAD]" */
    const char *about;     /* paragraphs of the help, before the options */
    const char *epilogue;  /* paragraphs after them; or NULL */
    int arguments_min, arguments_max;
    /* Set from the options that every command has which asks a node; timeout_ms is the default of
     * --timeout. NULL: the command asks none, and lacks them. */
    struct common *common;
    const struct option *options; /* its own; ends with a name that is NULL. Or NULL: none */
};

/* The usage of a command whose file has `about` and `epilogue`. */
#define USAGE(command, arguments, min, max, common, options)                                       \
    {                                                                                              \
        command, arguments, about, epilogue, min, max, common, options                             \
    }

enum { OPTIONS_GO_ON = -1 };

/* Takes the node, TLS files and token from the environment, for a command without the common
 * options that must ask a node. */
struct common options_default_common(uint32_t timeout_ms);

/* Parses argv[1…]. Arguments that are no options are moved to the front, and counted by *n.
 * OPTIONS_GO_ON, or the exit code when help was asked for or something is wrong; then everything
 * has been said. "--" ends the options; "-" is an argument. */
int options_parse(const struct usage *usage, int argc, char **argv, char **arguments, int *n);

/* Returns how many words an option takes up that begins with this one, if all commands that ask a
 * node have it: 2 when its value follows. 0: it is no such option. */
int options_common_words(const char *word);

/* Returns the addresses that a command asks if --node does not say others. */
const char *options_node(void);

/* Returns the options of a client of these addresses: it proves itself as the command's options, or
 * the environment, say. */
struct troupe_client_options options_client(const char *addresses);
/* Opens a client as troupe_client_open does, in the name of --user if that is given. */
int options_open(struct troupe_client **client, const struct troupe_client_options *options,
                 char *errmsg, size_t errmsg_bytes);

/* Prints "troupe call: …" with a line that points to the help on stderr. Returns EXIT_USAGE. */
int usage_error(const char *command, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns what the last usage_error said; "" before. */
const char *usage_last_error(void);

#endif
