/* What a process can say of its own end, into the black box: the signal that ends it, and what it
 * could not reach, so that a full stack can be told from a wild pointer; and that it ends by its
 * own will, which an exit() in a callback is not. Then it ends as it would have: a core dump shows
 * what had gone wrong, not this.
 *
 * The guardian knows the rest from the kernel. What has no time for last words, a SIGKILL, is told
 * by that alone. With sanitizers, who have handlers of their own, there are none either. */
#ifndef TROUPE_NODE_SHELL_SYSTEM_LAST_WORDS_H
#define TROUPE_NODE_SHELL_SYSTEM_LAST_WORDS_H

#include "common/base/black_box.h"

/* Has this process write its last words into the box from now on. The box is for the process's
 * life, on pages of its own, and not for children that a kind may fork. */
void last_words_install(struct black_box *box);
/* Has the last words name the place of a fault in this plug-in, a handle of dlopen. To be called
 * before callbacks run. */
void last_words_add_plugin(void *object);
/* Gives the thread a stack for the handler, as a full stack has no room for it. To be called on
 * each thread before it runs callbacks; cheap when that has been done. */
void last_words_prepare_thread(void);
/* Notes that the process is about to end by the node's own will. */
void last_words_leave(struct black_box *box, int code);

#endif
