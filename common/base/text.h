/* Text as people save it. Editors, Windows and spreadsheets leave signs in it that nobody sees: a
 * byte-order mark, CR, no-break spaces, curly quotes. Whatever reads a small file of text does it
 * by this, so that the same file has the same meaning everywhere. Pure; common/os/text_file.h reads
 * the file. */
#ifndef TROUPE_COMMON_BASE_TEXT_H
#define TROUPE_COMMON_BASE_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "troupe/bytes.h"

enum { TEXT_WHY_BYTES = 160 };

/* For what is refused because of its encoding. Old files of Windows have one byte for a letter with
 * an accent, and which letter it is they do not tell. */
#define TEXT_NOT_UTF8 "not UTF-8, but perhaps Windows-1252: save the file as UTF-8"

/* The byte-order mark that Windows writes before UTF-8. */
#define TEXT_MARK "\xEF\xBB\xBF"

/* Returns the text without the UTF-8 byte-order mark at its start, if it has one. */
struct troupe_bytes text_skip_mark(struct troupe_bytes text);

/* Makes plain lines of what a file has, in place: without a byte-order mark, and each line ends
 * with
 * '\n', whether it was LF, CR LF or CR. Writes a zero behind the last byte, for which there has to
 * be room. False: this is no text, and why tells the line. */
bool text_clean(char *text, size_t *len, char why[TEXT_WHY_BYTES]);

/* Returns how many bytes the blank has that begins here: a space, a tab, or one of Unicode's that
 * look like a space or like nothing. 0: it is another sign. */
size_t text_blank(const char *at);
/* Returns the first byte that is no blank. */
char *text_skip(char *at);
/* Returns the end of the word that begins here. */
char *text_word_end(char *at);
/* Returns the text without the blanks at both ends, the last of which it cuts off. */
char *text_trim(char *text);

/* Makes each blank within the text a space, in place. */
void text_plain_blanks(char *text);

/* Returns how many bytes the quotation mark has that begins here, be it straight or curly; 0: it is
 * none. */
size_t text_quote(const char *at);
/* Returns where the text ends that is in quotation marks from here on: at the closing one. NULL: no
 * quotation begins here, or it does not end. */
char *text_quoted_end(char *at);

#endif
