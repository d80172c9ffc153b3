/* troupe explain: what a line of a node's log means, and what to do. It needs no node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/admin/catalogue.h"
#include "tools/cli/common/cli.h"
#include "tools/cli/common/options.h"
#include "tools/cli/common/output.h"

enum { ENTRIES_MAX = 1024, WORDS_MAX = 512, LINE_WIDTH = 100 };

static const char about[] =
    "Explain a warning or error from a node's log, and what to do about it. TEXT is a log line\n"
    "or part of its message, or a health condition such as store_away. With -, read a log (logfmt\n"
    "or JSON) from standard input and explain each distinct warning and error. Does not connect\n"
    "to a node.\n"
    "\n"
    "  troupe explain 'the store cannot be reached'\n"
    "  journalctl -u troupe-node | troupe explain -";

static const char epilogue[] = "Exit codes: 0 OK; 1 a message was not recognized; 2 usage error.";

static void print_wrapped(const char *label, struct catalogue_text text)
{
    int column = printf("  %s:", label);
    for (size_t i = 0, len; i < text.len; i += len + 1) {
        const char *word = text.at + i, *blank = memchr(word, ' ', text.len - i);
        len = blank == NULL ? text.len - i : (size_t)(blank - word);
        int width = (int)output_width(word, len);
        if (column + 1 + width > LINE_WIDTH)
            column = printf("\n   ") - 1;
        column += 1 + width;
        printf(" %.*s", (int)len, word);
    }
    putchar('\n');
}

static void print(const struct catalogue_entry *entry, bool first)
{
    printf("%s%.*s\n", first ? "" : "\n", (int)entry->message.len, entry->message.at);
    print_wrapped("means", entry->means);
    print_wrapped("do", entry->todo);
}

static int unknown(const char *message)
{
    fflush(stdout);
    fprintf(stderr,
            "troupe explain: no entry for \"%s\": only warnings and errors of this version are "
            "covered. For the log of another version, use that version's troupe command\n",
            message);
    return EXIT_ANSWERED;
}

/* Returns whether the line is empty, or one that journalctl adds. */
static bool is_no_matter(const char *line)
{
    return line[strspn(line, " \t\r\n")] == '\0' || strncmp(line, "-- ", 3) == 0;
}

/* A file in which no line is of a log is another one than was meant. */
static int refuse_log(size_t number)
{
    fprintf(stderr,
            "troupe explain: standard input, line %zu: not a node log line; expected a log in "
            "logfmt or JSON\n",
            number);
    return EXIT_ANSWERED;
}

/* Prints each entry once, and an unknown message when it differs from the last. */
static int explain_log(FILE *in)
{
    static const char *told[ENTRIES_MAX];
    char *line = NULL, message[CATALOGUE_TEXT_BYTES], last[CATALOGUE_TEXT_BYTES] = "";
    size_t size = 0, told_n = 0, number = 0, strange = 0;
    bool any = false;
    int rc = EXIT_OK;
    while (getline(&line, &size, in) >= 0) {
        bool loud, known = catalogue_message(line, message, &loud);
        number++;
        any |= known;
        if (!known && strange == 0 && !is_no_matter(line))
            strange = number;
        if (!known || !loud)
            continue;
        struct catalogue_entry entry = catalogue_find(message);
        size_t i = 0;
        while (i < told_n && told[i] != entry.message.at)
            i++;
        if (entry.message.at == NULL && strcmp(last, message) != 0) {
            rc = unknown(message);
            memcpy(last, message, sizeof last);
        } else if (entry.message.at != NULL && i == told_n && told_n < ENTRIES_MAX) {
            print(&entry, told_n == 0);
            told[told_n++] = entry.message.at;
        }
    }
    free(line);
    return any || strange == 0 ? rc : refuse_log(strange);
}

/* Returns whether any entry contains the words. */
static bool print_containing(const char *words)
{
    bool any = false;
    for (struct catalogue_entry entry = {0}; catalogue_next(&entry);) {
        if (catalogue_has(&entry, words)) {
            print(&entry, !any);
            any = true;
        }
    }
    return any;
}

static int explain_words(const char *words)
{
    char message[CATALOGUE_TEXT_BYTES];
    bool loud, is_line = catalogue_message(words, message, &loud);
    struct catalogue_entry entry = catalogue_find(is_line ? message : words);
    if (!is_line && entry.message.at == NULL && print_containing(words))
        return EXIT_OK;
    if (entry.message.at == NULL)
        entry = catalogue_find_cause(words);
    if (entry.message.at == NULL)
        return unknown(is_line ? message : words);
    print(&entry, true);
    return EXIT_OK;
}

int command_explain(int argc, char **argv)
{
    char *arguments[WORDS_MAX], words[CATALOGUE_TEXT_BYTES];
    int n;
    size_t len = 0;
    const struct usage usage = USAGE("explain", "TEXT | -", 1, WORDS_MAX, NULL, NULL);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (n == 1 && strcmp(arguments[0], "-") == 0)
        return explain_log(stdin);
    for (int i = 0; i < n && len < sizeof words; i++)
        len += (size_t)snprintf(words + len, sizeof words - len, "%s%s", i == 0 ? "" : " ",
                                arguments[i]);
    return explain_words(words);
}
