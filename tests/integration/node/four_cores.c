/* Preloaded into a node, so that `nodes = auto` sees four cores on any machine.
 */
#include <sched.h>

__attribute__((visibility("default"))) int sched_getaffinity(pid_t pid, size_t bytes,
                                                             cpu_set_t *set)
{
    (void)pid;
    CPU_ZERO_S(bytes, set);
    for (size_t i = 0; i < 4; i++)
        CPU_SET_S(i, bytes, set);
    return 0;
}
