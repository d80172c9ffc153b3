/* The parts of `troupe start`. Each chooses defaults for some of the node's settings; a setting
 * that the user has given in any way is left alone. Each returns false after saying what is wrong.
 */
#ifndef TROUPE_TOOLS_CLI_DEPLOY_START_H
#define TROUPE_TOOLS_CLI_DEPLOY_START_H

#include "tools/cli/deploy/address.h"
#include "tools/cli/dev/node_command.h"
#include "tools/cli/dev/project.h"

enum { START_URL_BYTES = PROJECT_PATH_BYTES + 32, START_ADDRESS_BYTES = ADDRESS_BYTES + 16 };

/* Zero-initialized. The node's command points into it. */
struct start {
    struct project project;
    const char *data;          /* the data directory */
    bool needs_volume;         /* SQLite may use it only if it is a mount point */
    struct node_command given; /* on the command line */
    struct node_command node;
    char default_data[PROJECT_PATH_BYTES], acl[PROJECT_PATH_BYTES], web[START_URL_BYTES];
    char earlier_data[PROJECT_PATH_BYTES];
    char store[START_URL_BYTES], secret_file[START_URL_BYTES];
    char http[START_ADDRESS_BYTES], listen[START_ADDRESS_BYTES], advertise[START_ADDRESS_BYTES];
    char name[64];
};

/* Returns the user's value of a setting, or NULL. */
const char *start_given(const struct start *start, const char *name);
void start_default(struct start *start, const char *name, const char *value);
/* Copies a variable without the blanks and quotes that files of variables leave around a value.
 * Returns false if it is longer than `size`. */
bool start_read_variable(const char *name, char *value, size_t size);

/* start_store.c: the store and the secret. */
bool start_choose_store(struct start *start);
bool start_is_shared(const struct start *start);

/* start_pages.c: fails if the directory that is to be served has the server's code. */
bool start_check_pages(const char *folder);

/* start_network.c: the addresses and the node's name. Call it after start_choose_store. */
bool start_choose_network(struct start *start);

#endif
