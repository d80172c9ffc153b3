/* The file that says that the node is ready: ready-file. */
#include <stdio.h>
#include <unistd.h>

#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"

void node_is_not_ready(const struct config *config)
{
    if (config->ready_file[0] != '\0')
        unlink(config->ready_file);
}

void node__remove_ready_file(const struct node *n)
{
    if (n->ready)
        node_is_not_ready(n->config);
}

void node__write_ready_file(const struct node *n)
{
    char temporary[CONFIG_TEXT_BYTES + 8];
    const char *path = n->config->ready_file;
    if (path[0] == '\0')
        return;
    snprintf(temporary, sizeof temporary, "%s.tmp", path);
    FILE *f = fopen(temporary, "we");
    bool written = f != NULL && fprintf(f, "%s\n", n->bound) > 0;
    if (f != NULL)
        written &= fclose(f) == 0;
    if (!written || rename(temporary, path) != 0)
        log_line(LOG_LEVEL_ERROR, "cannot write the ready file", "file", path, NULL);
}
