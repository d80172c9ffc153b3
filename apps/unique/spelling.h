/* The one spelling of a value. Two spellings are two entities, which know nothing of each other, so
 * the kind refuses all but this one. The tables are here and not the C library's, since all nodes
 * have to agree whatever their locale is. */
#ifndef TROUPE_UNIQUE_SPELLING_H
#define TROUPE_UNIQUE_SPELLING_H

/* Writes the text with small letters for the capitals of Latin, Greek and Cyrillic, without signs
 * that cannot be seen, without blanks at its ends, and with one space for blanks within. The
 * result is never longer than the text. Bytes that are no UTF-8 stay. */
void spelling_plain(const char *text, char *plain);

#endif
