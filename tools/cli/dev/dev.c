/* troupe dev FILE: runs the kinds of a file while it is written. It starts a node of its own, with
 * SQLite, the worker and HTTP, and shows what the code prints and where it fails.
 *
 * When a file is saved, the node starts a new worker beside the old one (SIGHUP), which takes over
 * if it runs. Code that does not run leaves the old one at work; at the
 * start there is none, and the next save is waited for. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "proto/pack.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/settings.h"
#include "tools/cli/dev/dev.h"

enum {
    LOOK_MS = 200,   /* between two looks at the files */
    LOOK_SHARE = 20, /* a look takes at most one part in so many of the time */
    HANG_MS = 5000,  /* new code that takes longer to start may never do */
    ASK_MS = 15000,
    EXIT_KINDS = 6, /* exit codes of the node: see docs/reference/settings.md */
    EXIT_WORKERS = 7,
};

enum state {
    STARTS,
    RUNS,
    RESTARTS, /* as soon as it has ended */
    WAITS,    /* for a file to be saved: the code does not run */
    ENDS,
};

struct dev {
    struct dev_options options;
    struct project project;
    const char *data;
    enum state state;
    uint64_t renews_ms;             /* when a new worker was asked for; 0: none is on its way */
    bool is_accepted;               /* the node has accepted that worker */
    uint64_t files;                 /* their version */
    char pages[PROJECT_PATH_BYTES]; /* the author's; "": there are none */
    uint64_t pages_files;
    uint64_t plugins, plugins_seen; /* their versions at the node's start, and at the last look */
    int terminal;                   /* from dev_terminal_open; -1: none */
    bool is_usual;                  /* `troupe call` asks this node if nobody says otherwise */
    char acl[PROJECT_PATH_BYTES]; /* the project's own; "": there is none, or an option names one */
    char shown[2 * DEV_TEXT_BYTES + DEV_KINDS_BYTES];
    struct dev_node node;
    struct dev_check check;
};

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void say(const char *text, const char *more)
{
    printf("dev: %s%s\n", text, more);
    fflush(stdout);
}

/* ---- a call to try ---- */

static Troupe__Rpc__Methods *ask_kind(struct troupe_client *client, const char *kind)
{
    struct view view;
    Troupe__Rpc__MethodsRequest request = TROUPE__RPC__METHODS_REQUEST__INIT;
    request.kind = pack_text(kind);
    return (Troupe__Rpc__Methods *)(void *)view_call(
        client, "methods", &request.base, &troupe__rpc__methods__descriptor, ASK_MS, &view);
}

/* Asks the node for the methods of the first kind that the running code declares. */
static Troupe__Rpc__Methods *ask_methods(const struct dev *d)
{
    char errmsg[256];
    struct troupe_client *client;
    struct view view;
    Troupe__Rpc__Methods *methods = NULL;
    if (client_open(&client, d->node.address, ASK_MS, errmsg, sizeof errmsg) != 0)
        return NULL;
    view_ask(client, VIEW_STATUS, ASK_MS, &view);
    if (view.status != NULL && view.status->n_programs > 0 && view.status->programs[0]->n_kinds > 0)
        methods = ask_kind(client, view.status->programs[0]->kinds[0]);
    view_close(&view);
    troupe_client_close(client);
    return methods;
}

/* Returns the first one that changes something: nothing else can be seen of a new entity. */
static const Troupe__Rpc__Method *choose_method(const Troupe__Rpc__Methods *all)
{
    for (size_t i = 0; i < all->n_methods; i++)
        if (!all->methods[i]->read)
            return all->methods[i];
    return all->methods[0];
}

static void print_call(const struct dev *d, FILE *file)
{
    Troupe__Rpc__Methods *all = ask_methods(d);
    const char *program = strchr(program_invocation_name, '/') ? program_invocation_name : "troupe";
    if (all == NULL || all->n_methods == 0) {
        fprintf(file, "    http://%s/", d->node.http);
        return;
    }
    const Troupe__Rpc__Method *m = choose_method(all);
    const struct dev_access access = dev_access_ask(&d->node, all->kind, ASK_MS);
    fprintf(file, "    %s%s%s ", program, d->is_usual ? "" : " --node ",
            d->is_usual ? "" : d->node.address);
    output_call(file, all->kind, "1", m->name, m->request);
    if ((d->options.acl != NULL || access.needs_user) && !d->options.no_login)
        fprintf(file, " --user ann");
    if (d->options.inspect)
        fprintf(file, " --timeout 1h");
    if (d->pages[0] != '\0')
        fprintf(file, "\n    http://%s/app/", d->node.http);
    fprintf(file, "\n    http://%s/#/entity/%s/1", d->node.http, all->kind);
    if (d->options.acl == NULL && access.unprotected[0] != '\0') /* or else the node names them */
        fprintf(file, "\n\ndev: in production, users cannot call kinds without a policy: %s",
                access.unprotected);
    protobuf_c_message_free_unpacked(&all->base, NULL);
}

/* Shows it again only when it has become another one. */
static void show_call(struct dev *d)
{
    char text[sizeof d->shown] = "";
    FILE *file = fmemopen(text, sizeof text, "w");
    if (file == NULL)
        return;
    print_call(d, file);
    fclose(file);
    if (strcmp(text, d->shown) != 0)
        printf("\n%s\n\n", text);
    memcpy(d->shown, text, sizeof text);
    fflush(stdout);
}

/* ---- what happens ---- */

static void stop_node(struct dev *d, enum state state)
{
    d->state = state;
    dev_check_stop(&d->check);
    if (d->node.pid != 0)
        kill(d->node.pid, SIGTERM);
}

static uint64_t files_version(const struct dev *d)
{
    uint64_t acl = d->options.acl == NULL ? 0 : dev_file_version(d->options.acl);
    return acl + dev_files_version(d->project.folder[0] == '\0' ? "." : d->project.folder,
                                   d->options.file, d->project.language->endings);
}

/* Returns whether the author's pages have changed. */
static bool look_at_pages(struct dev *d)
{
    if (d->pages[0] == '\0')
        return false;
    uint64_t before = d->pages_files;
    d->pages_files = dev_files_version(d->pages, NULL, NULL);
    return d->pages_files != before;
}

static void make_pages(const struct dev *d)
{
    if (d->project.language->make_pages != NULL)
        d->project.language->make_pages(d->options.file, d->pages, d->node.web, d->node.http);
    else if (dev_pages_import_client(d->pages))
        say("a Python project's pages cannot import troupe/browser without a bundler: see ",
            "docs/guides/clients.md#pages-for-a-python-project");
}

static int start_node(struct dev *d)
{
    d->files = files_version(d);
    d->plugins = dev_plugins_version(&d->options.kinds);
    d->state = STARTS;
    d->renews_ms = 0;
    return dev_node_start(&d->node) ? EXIT_OK : EXIT_USAGE;
}

static void hear(struct dev *d, enum dev_news news, const char *text)
{
    bool renews = d->renews_ms != 0 && d->state == RUNS;
    switch (news) {
    case DEV_NOTHING:
        return;
    case DEV_ACL:
        say("the new ACL is in effect", "");
        return;
    case DEV_BUNDLER:
        say(text, " needs a bundler, such as Vite: see docs/guides/development.md");
        return;
    case DEV_LARGE:
        say(text, " has over 10 KB of state, and every save writes all of it. Move growing data to "
                  "a table or log: see docs/guides/collections.md");
        return;
    case DEV_READY:
        d->state = d->state == STARTS ? RUNS : d->state;
        show_call(d);
        if (d->state == RUNS)
            dev_check_start(&d->check, &d->node);
        return;
    case DEV_ACCEPTED:
        d->is_accepted = true;
        return;
    case DEV_LEFT:
        if (!d->is_accepted) /* an extra worker, or one whose start a later save has ended */
            return;
        if (renews) {
            say("the new code has taken over", "");
            show_call(d);
        }
        break;
    case DEV_KEPT:
        if (renews)
            say("the old code keeps running", "");
        break;
    case DEV_REFUSED:
        dev_check_stop(&d->check); /* the check's findings would repeat the reason */
        if (renews)
            say("the node rejected the new code: ", text);
        return;
    case DEV_NO_START:
        if (d->state == STARTS) {
            say("save the file to try again", "");
            stop_node(d, WAITS);
        } else if (d->state == RUNS && !renews) {
            say("the worker exited and is restarting: ", text);
        }
        return;
    }
    d->renews_ms = 0;
}

static void hear_all(struct dev *d)
{
    const char *line;
    size_t len;
    while ((line = dev_node_read(&d->node, &len)) != NULL) {
        char text[DEV_TEXT_BYTES] = "";
        bool quiet = d->state == RESTARTS || d->state == WAITS;
        hear(d, dev_log_read(line, len, quiet, text), text);
    }
}

/* Returns whether a plugin has changed, and the linker seems to have finished writing it. */
static bool look_at_plugins(struct dev *d)
{
    uint64_t before = d->plugins_seen;
    d->plugins_seen = dev_plugins_version(&d->options.kinds);
    return d->plugins_seen == before && before != d->plugins;
}

/* Takes files that have changed over. Those that change while the node or a worker starts are found
 * later. */
static int look_at_files(struct dev *d)
{
    bool starts = d->state == RUNS && d->renews_ms != 0 && now_ms() - d->renews_ms < HANG_MS;
    if (starts || (d->state != RUNS && d->state != WAITS))
        return EXIT_OK;
    uint64_t files = files_version(d);
    bool rebuilt = look_at_plugins(d);
    if (files == d->files && !rebuilt)
        return EXIT_OK;
    d->files = files;
    if (d->state == RUNS && rebuilt) {
        say("a plugin has changed; restarting the node", "");
        d->shown[0] = '\0';
        stop_node(d, RESTARTS);
    } else if (d->state == RUNS) {
        d->renews_ms = now_ms();
        d->is_accepted = false;
        dev_check_start(&d->check, &d->node);
        kill(d->node.pid, SIGHUP);
    } else if (d->node.pid != 0) {
        d->state = RESTARTS;
    } else {
        return start_node(d);
    }
    return EXIT_OK;
}

/* Returns whether the command is over, with its exit code. */
static bool see_end(struct dev *d, int *rc)
{
    int code;
    if (!dev_node_has_ended(&d->node, &code))
        return false;
    hear_all(d);
    if (d->state == RESTARTS) {
        *rc = start_node(d);
    } else if (d->state == STARTS && (code == EXIT_KINDS || code == EXIT_WORKERS)) {
        say("save the file to try again", "");
        d->state = WAITS;
    } else if (d->state == STARTS && code == EXIT_USAGE) {
        *rc = EXIT_USAGE; /* the node has named the invalid setting */
    } else if (d->state != WAITS) {
        *rc = d->state == ENDS ? EXIT_OK : EXIT_ANSWERED;
        if (*rc != EXIT_OK)
            fprintf(stderr, "troupe dev: the node exited with code %d\n", code);
        return true;
    }
    return *rc != EXIT_OK;
}

/* Returns whether the command is over: there is no node to wait for. */
static bool take_signal(struct dev *d, int signals)
{
    struct signalfd_siginfo info;
    if (read(signals, &info, sizeof info) != sizeof info || info.ssi_signo == SIGCHLD)
        return false;
    if (d->node.pid == 0)
        return true;
    if (d->state == ENDS) /* somebody is in a hurry */
        kill(-d->node.pid, SIGKILL);
    stop_node(d, ENDS);
    return false;
}

static int run(struct dev *d, int signals)
{
    uint64_t look_ms = now_ms() + LOOK_MS;
    int rc = start_node(d);
    while (rc == EXIT_OK) {
        struct pollfd fds[] = {{.fd = signals, .events = POLLIN},
                               {.fd = d->terminal, .events = POLLIN},
                               {.fd = d->node.log, .events = POLLIN}};
        uint64_t now = now_ms();
        poll(fds, d->node.pid != 0 ? 3 : 2, now < look_ms ? (int)(look_ms - now) : 0);
        if (fds[0].revents != 0 && take_signal(d, signals))
            return EXIT_OK;
        hear_all(d);
        if (fds[1].revents != 0)
            dev_terminal_lend(d->terminal);
        if (d->renews_ms == 0)
            dev_check_poll(&d->check);
        if (see_end(d, &rc))
            return rc;
        now = now_ms();
        if (now < look_ms)
            continue;
        bool other_pages = look_at_pages(d);
        rc = look_at_files(d);
        uint64_t took_ms = now_ms() - now;
        if (other_pages)
            make_pages(d);
        look_ms = now_ms() + LOOK_MS + LOOK_SHARE * took_ms;
    }
    return rc;
}

/* ---- before it begins ---- */

/* Makes the folder, which version control is to leave alone, and keeps it from others that run the
 * same file. The lock ends with this process. */
static bool open_data(struct dev *d)
{
    int fd = project_open_data(&d->project, d->data, 0777);
    if (fd < 0)
        return false;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        usage_error("dev", "another `troupe dev` is using %s; choose another directory with --data",
                    d->data);
        return false;
    }
    return true;
}

/* Reads the project's cluster name from the data directory, after generating it the first time. */
static bool name_cluster(struct dev *d)
{
    char path[4096], *name = d->node.cluster;
    uint32_t number;
    snprintf(path, sizeof path, "%s/cluster", d->data);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    ssize_t len = fd < 0 ? -1 : read(fd, name, sizeof d->node.cluster - 1);
    if (len == 0 && getrandom(&number, sizeof number, 0) == sizeof number) {
        snprintf(name, sizeof d->node.cluster, "dev-%08x\n", number);
        len = write(fd, name, strlen(name));
    }
    if (len <= 0)
        usage_error("dev", "cannot use %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    name[strcspn(name, "\r\n")] = '\0';
    return len > 0;
}

/* Chooses the store and the cluster. Projects that share a PostgreSQL database get a cluster each.
 */
static bool choose_store(struct dev *d)
{
    const struct dev_options *o = &d->options;
    if (o->store == NULL)
        snprintf(d->node.store, sizeof d->node.store, "sqlite:%s/troupe.db", d->data);
    else
        snprintf(d->node.store, sizeof d->node.store, "%s", o->store);
    if (o->cluster == NULL && strncmp(d->node.store, "postgres", 8) == 0)
        return name_cluster(d);
    snprintf(d->node.cluster, sizeof d->node.cluster, "%s",
             o->cluster == NULL ? "dev" : o->cluster);
    return true;
}

static void print_welcome(const struct dev *d)
{
    printf("%s runs until you press Ctrl-C. Its entities are kept in ", d->options.file);
    if (d->options.store == NULL)
        printf("%s.\n", d->data);
    else if (strncmp(d->options.store, "memory:", 7) == 0)
        printf("memory until then.\n");
    else /* the URL may contain a password */
        printf("the store, as the cluster %s.\n", d->node.cluster);
    if (d->acl[0] != '\0')
        printf("The file %s decides who may call what, as in production.\n", d->acl);
    if (!d->options.no_login)
        printf("Local clients can be any user, with --user ann or the token dev:ann.\n");
    if (d->options.inspect)
        printf(
            "Methods have no timeout. Give callers a long one, or a paused call is discarded.\n");
    if (!d->is_usual)
        printf("To reach this node by default: export TROUPE_NODE=%s\n", d->node.address);
}

/* Applies the ACL that `troupe start` would, unless an option names another one or none. */
static bool choose_acl(struct dev *d)
{
    if (d->options.acl == NULL) {
        if (!project_find_acl(&d->project, d->acl))
            return false;
        d->options.acl = d->acl;
    }
    if (d->options.acl[0] == '\0')
        d->options.acl = NULL;
    return true;
}

/* The project's nearest folder `page`, if it has pages. */
static void find_pages(struct dev *d)
{
    unsigned levels = 0;
    while (levels <= d->project.depth && !project_has_pages(&d->project, levels, "page", d->pages))
        levels++;
    if (levels > d->project.depth) {
        d->pages[0] = '\0';
        return;
    }
    if (d->project.language->make_pages == NULL)
        snprintf(d->node.web, sizeof d->node.web, "%s", d->pages);
    else
        snprintf(d->node.web, sizeof d->node.web, "%s/page", d->data);
}

/* Settings of other nodes are not for this one, nor for who asks it. */
static void forget_settings(void)
{
    for (char **e = environ; *e != NULL;) {
        char name[256];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(*e, "="), *e);
        if (strncmp(name, "TROUPE_", 7) != 0 || unsetenv(name) != 0)
            e++;
    }
}

static int block_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGHUP);
    sigaddset(&set, SIGCHLD);
    sigprocmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int command_dev(int argc, char **argv)
{
    static struct dev d;
    static char data[4096 + 16];
    int rc = dev_options_parse(&d.options, argc, argv);
    if (rc != OPTIONS_GO_ON)
        return rc;
    d.node.options = &d.options;
    d.node.log = -1;
    d.node.project = &d.project;
    if (!project_open(&d.project, "dev", d.options.file) || !project_find_worker(&d.project, true))
        return EXIT_USAGE;
    snprintf(data, sizeof data, "%s.troupe", d.project.folder);
    d.data = d.options.data == NULL ? data : d.options.data;
    if (!choose_acl(&d) || !open_data(&d) || !choose_store(&d) || !dev_node_find_ports(&d.node))
        return EXIT_USAGE;
    d.is_usual = strcmp(options_node(), d.node.address) == 0;
    d.terminal = d.project.language->borrows_terminal ? dev_terminal_open(d.node.terminal) : -1;
    if (setting_of("TROUPE_SECRET") != NULL)
        say("this node has no secret, so run `unset TROUPE_SECRET` before you call it", "");
    forget_settings();
    setenv("TROUPE_NODE", d.node.address, 1); /* for clients in the worker */
    find_pages(&d);
    if (look_at_pages(&d))
        make_pages(&d);
    print_welcome(&d);
    return run(&d, block_signals());
}
