/* See survey.h. Nodes that are away cost their timeout each, so several are asked at once. */
#include "tools/cli/cluster/survey.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/common/connect.h"
#include "tools/cli/common/now.h"

enum { ASKERS_MAX = 16, ASK_AGAIN_MS = 200 };

/* ---- asking the others ---- */

struct round {
    const struct survey *survey;
    uint32_t timeout_ms;
    survey_visit_cb visit;
    void *data;
    pthread_mutex_t mu;
    size_t next; /* node that nobody asks yet */
};

static bool take_node(struct round *round, size_t *i)
{
    pthread_mutex_lock(&round->mu);
    *i = round->next++;
    pthread_mutex_unlock(&round->mu);
    return *i < round->survey->view.nodes_n;
}

static void *asker_main(void *data)
{
    struct round *round = data;
    for (size_t i; take_node(round, &i);) {
        const struct cluster_node *node = &round->survey->nodes[i];
        struct troupe_client *client;
        char errmsg[VIEW_MESSAGE_BYTES];
        if (node->self)
            continue;
        int rc = client_open(&client, node->address, round->timeout_ms, errmsg, sizeof errmsg);
        round->visit(round->data, i, rc == 0 ? client : NULL);
        if (rc == 0)
            troupe_client_close(client);
    }
    return NULL;
}

void survey_visit_others(const struct survey *s, uint32_t timeout_ms, void *data,
                         survey_visit_cb visit)
{
    pthread_t threads[ASKERS_MAX];
    struct round round = {.survey = s,
                          .timeout_ms = timeout_ms,
                          .visit = visit,
                          .data = data,
                          .mu = PTHREAD_MUTEX_INITIALIZER};
    size_t started = 0;
    while (started < ASKERS_MAX && started + 1 < s->view.nodes_n &&
           pthread_create(&threads[started], NULL, asker_main, &round) == 0)
        started++;
    if (started == 0) /* none needed, or none to be had */
        asker_main(&round);
    for (size_t i = 0; i < started; i++)
        pthread_join(threads[i], NULL);
    pthread_mutex_destroy(&round.mu);
}

struct parts {
    struct survey *survey;
    unsigned parts;
    uint32_t timeout_ms;
};

static void ask_parts(void *data, size_t i, struct troupe_client *client)
{
    const struct parts *p = data;
    struct cluster_node *node = &p->survey->nodes[i];
    struct view *view = &p->survey->others[i];
    if (client != NULL)
        view_ask(client, p->parts, p->timeout_ms, view);
    else /* fails as before, and tells why */
        view_ask_at(node->address, p->parts, p->timeout_ms, view);
    node->status = view->status;
    node->why = view->message;
}

/* ---- the first ---- */

/* Lists only the first node, because its members were not requested or not received. */
static void list_one(struct survey *s, const char *address)
{
    const Troupe__Rpc__NodeStatus *status = s->first.status;
    s->nodes[s->view.nodes_n++] = (struct cluster_node){
        .name = status->name,
        .address = status->address[0] == '\0' ? address : status->address,
        .state = "active",
        .self = true,
        .status = status,
    };
}

static void list_members(struct survey *s, const Troupe__Rpc__Members *members)
{
    for (size_t i = 0; i < members->n_members; i++) {
        const Troupe__Rpc__Member *m = members->members[i];
        if (view_is_gone(m))
            continue;
        s->nodes[s->view.nodes_n++] = (struct cluster_node){
            .name = m->name,
            .address = m->address,
            .state = m->state,
            .suspect = m->suspect,
            .self = m->self,
            .status = m->self ? s->first.status : NULL,
            .why = "it was not queried",
        };
    }
}

static bool list_nodes(struct survey *s, const char *address, unsigned parts)
{
    const Troupe__Rpc__Members *members = s->first.members;
    size_t max = members == NULL ? 1 : members->n_members + 1;
    s->others = calloc(max, sizeof *s->others);
    s->nodes = calloc(max, sizeof *s->nodes);
    if (s->others == NULL || s->nodes == NULL) {
        snprintf(s->first.message, sizeof s->first.message, "out of memory");
        s->first.code = TROUPE_RESOURCE_EXHAUSTED;
        return false;
    }
    s->view = (struct cluster_view){.asked = s->first.status, .nodes = s->nodes};
    if (parts != VIEW_STATUS) {
        s->view.members = members;
        s->view.ring = s->first.ring;
    }
    if (members != NULL && view_self(members) != NULL)
        list_members(s, members);
    else
        list_one(s, address);
    return true;
}

bool survey_make_parts(struct survey *s, struct troupe_client *client, const char *address,
                       unsigned parts, unsigned other_parts, uint32_t timeout_ms)
{
    *s = (struct survey){0};
    view_ask(client, parts, timeout_ms, &s->first);
    if (s->first.code != TROUPE_OK || s->first.status == NULL || !list_nodes(s, address, parts))
        return false;
    survey_visit_others(s, timeout_ms, &(struct parts){s, other_parts, timeout_ms}, ask_parts);
    return true;
}

bool survey_list(struct survey *s, struct troupe_client *client, const char *address,
                 uint32_t timeout_ms)
{
    *s = (struct survey){0};
    view_ask(client, VIEW_STATUS | VIEW_MEMBERS, timeout_ms, &s->first);
    return s->first.status != NULL && list_nodes(s, address, VIEW_STATUS | VIEW_MEMBERS);
}

size_t survey_first(const struct survey *s)
{
    size_t i = 0;
    while (i + 1 < s->view.nodes_n && !s->nodes[i].self)
        i++;
    return i;
}

const struct view *survey_of(const struct survey *s, size_t i)
{
    return s->nodes[i].self ? &s->first : &s->others[i];
}

bool survey_make_one(struct survey *s, struct troupe_client *client, const char *address,
                     uint32_t timeout_ms)
{
    return survey_make_parts(s, client, address, VIEW_STATUS, VIEW_STATUS, timeout_ms);
}

/* Asks the store by way of the first node. One that is away is not this survey's failure. */
static void ask_store(struct survey *s, struct troupe_client *client, uint32_t timeout_ms)
{
    struct view view;
    view_ask(client, VIEW_OWNERS, timeout_ms, &view);
    if (view.code == TROUPE_OK) {
        s->view.store = s->store = view.owners;
        view.owners = NULL;
    }
    view_close(&view);
}

bool survey_make(struct survey *s, struct troupe_client *client, const char *address,
                 uint32_t timeout_ms, uint32_t agree_ms)
{
    uint64_t until_ms = now_ms() + agree_ms;
    unsigned parts = VIEW_STATUS | VIEW_MEMBERS | VIEW_RING;
    bool made = survey_make_parts(s, client, address, parts, VIEW_STATUS, timeout_ms);
    while (made && !judge_agreement(&s->view) && now_ms() < until_ms) {
        pause_ms(ASK_AGAIN_MS);
        survey_close(s);
        made = survey_make_parts(s, client, address, parts, VIEW_STATUS, timeout_ms);
    }
    if (made && s->view.members != NULL)
        ask_store(s, client, timeout_ms);
    return made;
}

void survey_close(struct survey *s)
{
    for (size_t i = 0; s->others != NULL && i < s->view.nodes_n; i++)
        view_close(&s->others[i]);
    free(s->others);
    free(s->nodes);
    view_close(&s->first);
    if (s->store != NULL)
        protobuf_c_message_free_unpacked(&s->store->base, NULL);
    *s = (struct survey){0};
}
