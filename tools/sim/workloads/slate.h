/* A kind for the simulation whose entities are wiped and go wrong: slates. A slate has the tokens
 * that were put on it, in their order. To wipe it deletes it; to spoil it puts a token on it and
 * crashes, so that it starts again from what was persisted, which is all but that token, unless
 * something was jotted down at level memory. slate_clients.c knows what must be on it. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_SLATE_H
#define TROUPE_TOOLS_SIM_WORKLOADS_SLATE_H

#include "troupe/entity.h"

enum { SLATE_TOKENS_MAX = 64 };

enum slate_method {
    SLATE_READ,
    SLATE_PUT,
    SLATE_WIPE,
    SLATE_SPOIL,
    SLATE_SPRING, /* ends the process, see fatal_callbacks.c */
    SLATE_JOT,    /* a put that is as safe as its caller asks for */
    SLATE_METHODS
};

/* The payload of all of them is a token; the answer of all is what is on the slate after it. */
extern const struct troupe_kind slate_kind;
extern const char *const slate_methods[SLATE_METHODS];
/* The token of a call that has ended the process; whoever sees it sets it to 0. */
extern uint64_t slate_sprung;

#endif
