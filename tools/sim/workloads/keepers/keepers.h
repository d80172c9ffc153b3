/* The keeper as one more fact with two writers (docs/guides/sql-tables.md). Shelves (shelf.h) have
 * a map. An old application writes their rows, in transactions that stay open for a while; clients
 * call them; an operator takes them and gives them back at random, and uses the map anew, with and
 * without `changes: take`; the tables refuse a shelf's rows now and then.
 *
 * A shelf's *truth* is its saved state while Troupe keeps it, and else its rows. Checked with every
 * commit and answer:
 *   - the truth only grows, whoever writes and however the keeper changes, and has no token twice;
 *   - nothing but its owner's KEEPER changes the keeper, and the application commits only what the
 * tables keep;
 *   - what is acknowledged as durable is in the truth; what is acknowledged from memory is there
 *     once the tables keep the shelf, unless an owner has lost its memory;
 *   - no call is refused while Troupe keeps the shelf, nor the repetition of one that was executed;
 *   - what the operator is told was so, and a read has all that Troupe had committed before.
 * At the end a token that was passed on has arrived or come back, never both; rows equal states,
 * and every shelf changes its keeper once more and is written by the new one.
 * A fault in the sender's handler parks a refused token. An operator retries it.
 *
 * A failover of the store loses commits of both sides. Of a shelf that has seen one, only this is
 * asked: what the application has written since is not lost, and the end. A save may repeat a
 * lost take; otherwise the store must not report it as applied. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_KEEPERS_KEEPERS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_KEEPERS_KEEPERS_H

struct run;
struct script_call;
struct store_key;
struct store_request;
struct world;

void keepers_open(struct world *w);
void keepers_close(struct world *w);
/* Judges a request that has taken effect in the store. */
void keepers_judge(struct world *w, const struct run *run, const struct store_request *request);
/* Takes a shelf out of use, so that a late request finds it as it was. */
void keepers_retire(struct world *w, const struct store_key *key);
/* Notes a fault that was injected into an entity's `sent` handler. It parks the message. */
void keepers_note_failed_handler(const struct script_call *c);
/* Forgets what a failover of the store has just lost. */
void keepers_fail_over(struct world *w);
/* Ends the scenario, after the last fault. */
void keepers_settle(struct world *w);

#endif
