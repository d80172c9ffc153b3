/* One file, one name. SQLite's write-ahead log and its locks lie beside the file, under the name by
 * which it was opened. Under two names (a hard link, or a bind mount of the file alone, as
 * containers make them) one file has two logs, and two programs overwrite each other without
 * noticing.
 *
 * So a file with several links is refused. And every process that has the file open holds a lock on
 * the file itself that says where its log is: a byte far behind any content, whose position is a
 * hash of the log's name and directory. Processes that share a log share that byte. A process that
 * finds a lock on another byte of that region is refused. These locks belong to an open file
 * description (F_OFD_SETLK), so they end with the process, and do not touch SQLite's own locks.
 *
 * The log must not disappear while it is in use either: commits would then go to a file without a
 * name, and be gone with the process. So the identity of the log, and of the shared memory beside
 * it, is checked before each transaction and after each commit. If either is another file, or
 * missing, the log's content is copied into the database through the descriptor that is still open,
 * and all connections are opened anew. A second region of locks identifies the log, so that nobody
 * begins a new one while somebody still uses the old one. */
#ifndef TROUPE_STORAGE_SQLITE_NAMES_H
#define TROUPE_STORAGE_SQLITE_NAMES_H

#include "storage/sqlite/connection.h"

/* The connection's file, before its log is looked at. 0, or the request's error. */
int sqlite__names_take(struct sqlite_connection *c, struct store_request *r);
/* Watches the log from now on, when it is open, too. 0, or the request's error. */
int sqlite__names_take_log(struct sqlite_connection *c, struct store_request *r);
/* Returns whether the log that the connection has open is under its name. */
bool sqlite__names_has_log(struct sqlite_connection *c);
/* Prepares the log for closing c->db. The last connection to close deletes the log by its name, so
 * a log that has been replaced by somebody else's is kept. */
void sqlite__names_leave_log(struct sqlite_connection *c);
/* Fails the request because the log was not under its name, which has been dealt with. Returns the
 * request's error. */
int sqlite__names_fail_log(struct sqlite_connection *c, struct store_request *r);
/* Returns whether this process still has to leave its note in the file (note.h); it has. */
bool sqlite__names_wants_note(struct sqlite_connection *c);
void sqlite__names_has_note(struct sqlite_connection *c);
/* Returns whether nobody else has the file open, so that the note is to be taken away. Then nobody
 * can open the file until the connection has been closed. */
bool sqlite__names_is_last(struct sqlite_connection *c);
/* Begin and end all that closes c->db. Connections to a file are closed one after the other, by
 * whichever threads and processes: who closes last copies the log into the file and takes the note
 * away, and of two that close at the same moment neither would be the last. The end comes when
 * c->db has been closed: closing a file takes a process's locks on it, SQLite's, too. */
void sqlite__names_begin_close(struct sqlite_connection *c);
void sqlite__names_end_close(struct sqlite_connection *c);
/* Looks after a link that was made later, and says so in the log, now and then. It is no error: by
 * that name nobody of ours opens the file. */
void sqlite__names_look(struct sqlite_connection *c);

/* The file, open as long as the connection is. (A process that closes any descriptor of a file
 * loses its locks on it, so nobody may open it for a look.) */
int sqlite__names_file(const struct sqlite_connection *c);
uint64_t sqlite__names_inode(const struct sqlite_connection *c);

#endif
