/* See question.h. */
#include "tools/cli/cluster/question.h"

#include <stdlib.h>

#include "tools/cli/cluster/survey.h"

struct answer {
    ProtobufCMessage *message; /* NULL: view tells why */
    struct view view;
};

struct asking {
    const struct question *question;
    const struct common *common;
    struct survey survey;
    struct answer *answers; /* by node */
    json_t *failed;
};

static void ask_node(void *data, size_t i, struct troupe_client *client)
{
    const struct asking *a = data;
    const struct question *q = a->question;
    struct answer *answer = &a->answers[i];
    if (client == NULL)
        snprintf(answer->view.message, sizeof answer->view.message, "its address is invalid");
    else
        answer->message = view_call(client, q->method, q->payload, q->answer, a->common->timeout_ms,
                                    &answer->view);
}

static void complain(const struct asking *a, const char *node, const char *why)
{
    if (!a->common->json)
        fprintf(stderr, "request to %s failed: %s\n", node, why);
    if (a->failed != NULL)
        json_array_append_new(a->failed, json_pack("{s:o, s:o}", "node", view_text_json(node),
                                                   "why", view_text_json(why)));
}

static void hand_over(const struct asking *a, size_t i)
{
    const char *node = a->survey.nodes[i].name;
    const struct answer *answer = &a->answers[i];
    if (answer->message == NULL) {
        complain(a, node, answer->view.message);
        return;
    }
    a->question->take(a->question->data, node, answer->message);
    protobuf_c_message_free_unpacked(answer->message, NULL);
}

static int ask_listed(struct asking *a, struct troupe_client *client)
{
    const struct survey *s = &a->survey;
    size_t first = survey_first(s);
    bool all = !a->question->one;
    ask_node(a, first, client);
    if (a->answers[first].message == NULL)
        return view_show_error(&a->answers[first].view, a->common->json, stdout, stderr);
    if (all)
        survey_visit_others(s, a->common->timeout_ms, a, ask_node);
    hand_over(a, first);
    for (size_t i = 0; all && i < s->view.nodes_n; i++)
        if (i != first)
            hand_over(a, i);
    if (all && s->first.code != TROUPE_OK)
        complain(a, "the rest of the cluster", s->first.message);
    return EXIT_OK;
}

int question_ask(const struct question *question, struct connection *connection, json_t *failed)
{
    const struct common *common = connection->common;
    struct asking a = {.question = question, .common = common, .failed = failed};
    int rc;
    if (!survey_list(&a.survey, connection->client, common->node, common->timeout_ms))
        rc = view_show_error(&a.survey.first, common->json, stdout, stderr);
    else if ((a.answers = calloc(a.survey.view.nodes_n, sizeof *a.answers)) == NULL)
        rc = view_refuse(TROUPE_RESOURCE_EXHAUSTED, "out of memory", common->json);
    else
        rc = ask_listed(&a, connection->client);
    free(a.answers);
    survey_close(&a.survey);
    return rc;
}
