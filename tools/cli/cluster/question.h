/* One call to $node, made of every live member: for what each node knows or does by itself. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_QUESTION_H
#define TROUPE_TOOLS_CLI_CLUSTER_QUESTION_H

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>

#include "tools/cli/common/connect.h"

struct question {
    const char *method;
    const ProtobufCMessage *payload; /* or NULL */
    const ProtobufCMessageDescriptor *answer;
    bool one; /* only the node that the connection has */
    /* Takes an answer, which is freed afterwards: first that of the connection's node, then the
     * others' by their names. On the caller's thread. */
    void (*take)(void *data, const char *node, const ProtobufCMessage *message);
    void *data;
};

/* Asks the connection's node and, unless that refuses, the members that it lists. Returns EXIT_OK
 * if that node has answered, or else the exit code after showing the error. Members that are away
 * or refuse are named on stderr, but not with --json, and added to the array `failed` as
 * {"node", "why"}; that may be NULL. */
int question_ask(const struct question *question, struct connection *connection, json_t *failed);

#endif
