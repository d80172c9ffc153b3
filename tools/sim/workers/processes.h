/* Worker processes. In a scenario with GROUP_WORKERS, the simulator's own kinds run in scripted
 * workers (script.h), and the nodes reach them by the real protocol and the real invocation code.
 * Gigbook's kinds stay in C, and so do slates in a scenario with GROUP_TRAPS.
 *
 * Each run of a node has up to PROCESSES_MAX workers, which this file starts and restarts as the
 * node's shell does. Until the scenario's quiet phase, workers are slow, answer late, twice, never
 * or wrongly, hang, die, stay away, and are reloaded.
 *
 * With GROUP_TASKS, each run also has a task process (tasks/script.c), even if all kinds are in C.
 * GROUP_COMBINED adds another one (combined/tasks.c).
 */
#ifndef TROUPE_TOOLS_SIM_WORKERS_PROCESSES_H
#define TROUPE_TOOLS_SIM_WORKERS_PROCESSES_H

#include "node/runtime/runtime.h"

struct run;
struct world;

void processes_open(struct world *w);
void processes_close(struct world *w);
/* Replaces kinds of the configuration by those of the workers, and starts the run's workers. */
void processes_start(struct run *run, struct runtime_config *config);
/* Returns whether the run has failed because its state version is outdated. If so, its node starts
 * again, with the code that is then on its disk. */
bool processes_retry_outdated(const struct run *run);
/* Replaces the run's workers by ones with the code on its disk. */
void processes_reload(struct run *run);
/* Delivers the frames of a run's effects, and frees them. run NULL: only frees them. */
void processes_send(struct run *run, struct worker_frame *frames);

/* Returns whether a faulty worker owes an answer for which its node still waits. */
bool processes_withhold_an_answer(const struct world *w);

/* ---- for the code of a task process ---- */

struct process;

/* Returns false if the process has ended or hangs. */
bool process_is_running(const struct process *p);
/* Sends a frame to the node. Frames and the exit arrive in order. */
void process_write(struct process *p, const char *frame);
void process_exit(struct process *p);
/* Starts a spare with the code of this task process. */
void process_start_spare(const struct process *p);
bool process_is_spare(const struct process *p);

/* ---- for clients and checks, which know only the C kinds' formats ---- */

/* Returns a request whose payloads are encoded for workers where they have to be. */
struct rpc_request processes_encode_request(struct world *w, const struct rpc_request *rpc,
                                            struct arena *arena);
/* Decodes the payloads of a reply. An error that a worker's fault has caused becomes UNAVAILABLE.
 */
void processes_decode_reply(struct world *w, const struct rpc_request *rpc, struct rpc_reply *reply,
                            struct arena *arena);
/* Returns a state, payload, event or view of the kind as the C kind would have it. The bytes are
 * valid until the agenda's next event. */
struct troupe_bytes processes_decode(const struct world *w, struct troupe_bytes kind,
                                     struct troupe_bytes bytes);
/* Returns a state as the kind saves it. The result is in the arena, or `state` itself. */
struct troupe_bytes processes_encode_state(const struct world *w, struct troupe_bytes kind,
                                           struct troupe_bytes state, struct arena *arena);
/* Frees what processes_decode has returned. */
void processes_next_event(struct world *w);

#endif
