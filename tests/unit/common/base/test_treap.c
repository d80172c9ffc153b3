/* The ordered set of common/base/treap.h, against a search of an array. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/treap.h"

enum { NODES_N = 200, KEYS_N = 50, STEPS_N = 20000 };

static struct treap_node *lowest_after(struct treap_node *all, uint64_t key, uint64_t tie)
{
    struct treap_node *best = NULL;
    for (struct treap_node *n = all; n < all + NODES_N; n++) {
        bool follows = n->key > key || (n->key == key && n->tie > tie);
        if (treap_node_is_linked(n) && follows && (best == NULL || n->key < best->key))
            best = n;
    }
    return best;
}

static void matches_a_search(void **state)
{
    static struct treap_node all[NODES_N];
    struct treap t = {0};
    unsigned seed = 1;
    for (int step = 0; step < STEPS_N; step++) {
        size_t i = (size_t)rand_r(&seed) % NODES_N;
        uint64_t key = (uint64_t)rand_r(&seed) % KEYS_N, tie = (uint64_t)rand_r(&seed) % NODES_N;
        if (rand_r(&seed) % 3 == 0)
            treap_remove(&t, &all[i]);
        else
            treap_set(&t, &all[i], (uint64_t)rand_r(&seed) % KEYS_N, i + 1);
        struct treap_node *after = lowest_after(all, key, tie), *last = treap_last(&t);
        assert_ptr_equal(treap_after(&t, key, tie), after);
        assert_ptr_equal(treap_find(&t, key, tie),
                         after != NULL && after->key == key ? after : NULL);
        assert_ptr_equal(treap_first(&t), lowest_after(all, 0, 0));
        assert_true(last == NULL ? treap_is_empty(&t)
                                 : lowest_after(all, last->key, last->tie) == NULL);
    }
}

static size_t depth(const struct treap_node *n)
{
    if (n == NULL)
        return 0;
    size_t low = depth(n->child[0]), high = depth(n->child[1]);
    return 1 + (low > high ? low : high);
}

static void stays_shallow_for_ascending_keys(void **state)
{
    enum { N = 100000 };
    struct treap_node *all = calloc(N, sizeof *all);
    struct treap t = {0};
    assert_int_equal(treap_min(&t), UINT64_MAX);
    for (uint64_t i = 0; i < N; i++)
        treap_set(&t, &all[i], 7 + i, i + 1);
    assert_int_equal(treap_min(&t), 7);
    assert_in_range(depth(t.root), 17, 60);
    free(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(matches_a_search),
                                       cmocka_unit_test(stays_shallow_for_ascending_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
