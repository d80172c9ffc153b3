/* How results are shown. */
#ifndef TROUPE_TOOLS_CLI_COMMON_OUTPUT_H
#define TROUPE_TOOLS_CLI_COMMON_OUTPUT_H

#include <stdio.h>

#include "common/base/arena.h"
#include "tools/cli/common/cli.h"
#include "troupe/client.h"

/* Valid JSON text on lines of its own; numbers and strings stay as they are written. */
void output_indented(FILE *file, struct troupe_bytes json);

/* A string of JSON, with its quotes; null if it is not UTF-8. */
void output_string(FILE *file, struct troupe_bytes text);
/* The same of any bytes, in base64. */
void output_base64(FILE *file, struct troupe_bytes bytes);

/* By enum troupe_ack; ends with NULL. */
extern const char *const output_acks[];

/* The result of a call, in the form of --json or for people; errors for people go to stderr. */
void output_result(const struct troupe_call_result *result, bool json);

/* Returns the result of `$transaction` with the payload {"results":[…]}, in the arena, or with an
 * error if its reply cannot be converted. */
struct troupe_call_result output_transaction(struct arena *arena,
                                             const struct troupe_call_result *result);

/* Shows, in the form of --json, a call that was not even sent. */
void output_refusal(const char *why);

/* Returns 0, 1 or 3. */
enum exit_code output_exit_code(const struct troupe_call_result *result);

/* Writes the words of a call, as a command to paste: call shop/1 buy '{"n": 1}'. */
void output_call(FILE *file, const char *kind, const char *id, const char *method,
                 const char *request);

/* Returns how many terminal columns the UTF-8 takes. Anything unprintable counts as one. */
size_t output_width(const char *text, size_t len);

/* "1,234,567" */
enum { OUTPUT_NUMBER_BYTES = 32 };
const char *output_number(uint64_t number, char text[OUTPUT_NUMBER_BYTES]);
/* The ending of what there is a number of: "1 node", "2 nodes". */
const char *output_s(uint64_t number);
/* "48.1 MiB" */
const char *output_bytes(uint64_t bytes, char text[OUTPUT_NUMBER_BYTES]);

#endif
