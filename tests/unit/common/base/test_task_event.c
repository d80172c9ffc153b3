/* Which events an application may not publish, because a reader would take them for a task's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/task_event.h"

/* The text has single quotes. */
static void expect(const char *text, bool imitates)
{
    char event[128];
    snprintf(event, sizeof event, "%s", text);
    for (char *at = event; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    if (event_imitates_task(troupe_bytes_of(event)) != imitates)
        fail_msg("%s is %s", event, imitates ? "allowed" : "refused");
}

static void imitations_are_found(void **state)
{
    expect("{'$task':1}", true);
    expect(" {'$task':", true);
    expect("{'from':'bob','$task':{'key':'k','items':[]}}", true);
    expect(" \n{ '$task' : { 'items' : [[{}]] , 'key' : 'k' } }", true);
    expect("{'\\u0024t\\u0061s\\u006B':{'\\u006bey':'k','item\\u0073':[]}}", true);
    expect("{'a':'\\'}]\\\\','$task':1,'b':{},'$task':{'key':'k','items':[]}}", true);
}

static void ordinary_events_are_allowed(void **state)
{
    expect("", false);
    expect("$task", false);
    expect("{'price':'$5", false);
    expect("{'text':'\\", false);
    expect("{'from':'bob','$task':'buy milk'}", false);
    expect("{'from':'bob','$task':{'key':'k'},'list':{'items':[]}}", false);
    expect("{'a':1,'$task':{'title':'key','more':{'key':1,'items':[]}}}", false);
    expect("{'a':1,'$task':{'key':'k','more':{'items':[]}}}", false);
    expect("{'a':1,'$task':{'items':[{'key':'k'}]}}", false);
    expect("{'a':1,'$task':[{'key':'k','items':[]}]}", false);
    expect("{'message':{'$task':{'key':'k','items':[]}}}", false);
    expect("[{'$task':{'key':'k','items':[]}}]", false);
    expect("{'text':'{\\'$task\\':{\\'key\\':1,\\'items\\':[]}}'}", false);
    expect("{'$tasks':{'key':'k','items':[]}}", false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(imitations_are_found),
        cmocka_unit_test(ordinary_events_are_allowed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
