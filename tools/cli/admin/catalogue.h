/* Finds a log line's entry in the catalogue of log messages (docs/reference/log-messages.md). */
#ifndef TROUPE_TOOLS_CLI_ADMIN_CATALOGUE_H
#define TROUPE_TOOLS_CLI_ADMIN_CATALOGUE_H

#include <stdbool.h>
#include <stddef.h>

enum { CATALOGUE_TEXT_BYTES = 4096 };

/* A run of the page's text, without a 0 at its end. */
struct catalogue_text {
    const char *at; /* NULL: none */
    size_t len;
};

struct catalogue_entry {
    struct catalogue_text message, means, todo;
};

/* Goes to the next entry, from a zeroed one to the first. False when there is none left. */
bool catalogue_next(struct catalogue_entry *entry);

/* Finds what a line of the log says, without its values: `msg`, or `text` where the store speaks.
 * False when line is no line of a node's log. loud: it is a warning or an error. */
bool catalogue_message(const char *line, char message[CATALOGUE_TEXT_BYTES], bool *loud);

/* Finds the entry of a message; zeroed if there is none. "…" in an entry matches anything. */
struct catalogue_entry catalogue_find(const char *message);

/* Finds the cause of a health condition by its name, such as store_away, in the table of
 * docs/reference/metrics.md; zeroed if there is none. */
struct catalogue_entry catalogue_find_cause(const char *name);

/* Whether the entry's message contains the words, ignoring case. */
bool catalogue_has(const struct catalogue_entry *entry, const char *words);

#endif
