/* Tests the kind `sample` in a world: a simulated node with a virtual clock.
 * See troupe/test.h for the full API. */
#include <assert.h>
#include <string.h>
#include <troupe/test.h>

#include "sample.pb-c.h"

int main(void)
{
    struct world *w = world_open(troupe_plugin());

    world_as(w, "ann");
    assert(world_call_json(w, "sample/1", "write", "{\"text\": \"hello\"}") == TROUPE_OK);
    assert(w->outcome == TROUPE_DURABLE);

    assert(world_call_json(w, "sample/1", "write", "{\"text\": \"\"}") == TROUPE_INVALID_ARGUMENT);

    world_crash(w, NULL); /* restarts the node; saved state survives */
    assert(world_call(w, "sample/1", "read", NULL) == TROUPE_OK);
    const Sample__State *reply = world_reply(w);
    assert(strcmp(reply->text, "hello") == 0);
    assert(reply->changes == 1);

    world_as(w, "bob"); /* the policy lets only the author erase the text */
    assert(world_call(w, "sample/1", "erase", NULL) == TROUPE_PERMISSION_DENIED);
    world_as(w, "ann");
    assert(world_call(w, "sample/1", "erase", NULL) == TROUPE_OK);

    world_close(w);
    return 0;
}
