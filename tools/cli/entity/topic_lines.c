/* See topic_lines.h. What has no type that the node knows is shown as text if it is text, and else
 * as {"base64": …}. */
#include "tools/cli/entity/topic_lines.h"

#include <inttypes.h>

#include "common/base/query_name.h"
#include "common/base/utf8.h"
#include "tools/cli/common/options.h"
#include "tools/cli/common/output.h"

static void put_payload(FILE *out, const struct troupe_news *news)
{
    if (news->json[0] != '\0') {
        fputs(news->json, out);
    } else if (utf8_is_valid(news->payload)) {
        output_string(out, news->payload);
    } else {
        fputs("{\"base64\":", out);
        output_base64(out, news->payload);
        putc('}', out);
    }
}

void topic_line(FILE *out, const struct troupe_news *news)
{
    fputs("{\"topic\":", out);
    output_string(out, troupe_bytes_of(news->topic));
    fputs(",\"token\":", out);
    output_string(out, troupe_bytes_of(news->token));
    if (news->gap)
        fputs(",\"gap\":true", out);
    if (news->missed > 0)
        fprintf(out, ",\"missed\":%" PRIu64, news->missed);
    if (news->type == TROUPE_NEWS_END) {
        fprintf(out, ",\"end\":\"%s\",\"message\":", troupe_status_name((int)news->status));
        output_string(out, troupe_bytes_of(news->message));
    } else if (news->type == TROUPE_NEWS_WAITING) {
        fputs(",\"waiting\":", out);
        output_string(out, troupe_bytes_of(news->message));
    } else if (news->type == TROUPE_NEWS_STATE && !news->has_view) {
        fputs(",\"now\":null", out);
    } else {
        fputs(news->type == TROUPE_NEWS_STATE ? ",\"now\":" : ",\"event\":", out);
        put_payload(out, news);
    }
    fputs("}\n", out);
}

int topic_check(const char *command, const char *topic, bool is_watch)
{
    const char *why = "";
    struct troupe_bytes name = troupe_bytes_of(topic), kind, id;
    if ((is_watch ? name_check_watch(name, &why) : name_check_topic(name, &why)) != 0)
        return usage_error(command, "\"%.300s\": %s", topic, why);
    if (topic[0] != '$' && !name_split_topic(name, &kind, &id) &&
        name_parse(name, &kind, &id, &why) == 0)
        fprintf(stderr,
                "troupe %s: warning: using the topic as given; the topic of the entity %s is "
                "%.*s:%.*s\n",
                command, topic, (int)kind.len, (const char *)kind.data, (int)id.len,
                (const char *)id.data);
    return OPTIONS_GO_ON;
}
