/* The memory store passes the contract of storage/store_tables.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/memory/memory.h"
#include "tests/unit/storage/contract/tables.h"

static struct contract_store application;

static void create(const struct store_fixture *fixture, char url[CONTRACT_URL_BYTES])
{
    snprintf(url, CONTRACT_URL_BYTES, "memory:tables");
    contract_open(&application, fixture, url, "c", CONTRACT_PARTITIONS);
    store_memory_refuse(application.store, "bad");
}

static void destroy(const struct store_fixture *fixture, const char *url)
{
    (void)fixture, (void)url;
    contract_close(&application);
}

static void use_map(const struct store_fixture *fixture, const char *url, bool reads)
{
    (void)fixture, (void)url;
    store_memory_map(application.store, "k", reads, true);
}

static bool set(const struct store_fixture *fixture, const char *url, const char *id, int n)
{
    char json[32];
    (void)fixture, (void)url;
    snprintf(json, sizeof json, "{\"n\":%d}", n);
    return store_memory_set_rows(application.store, "k", id, n == TABLES_NO_ROW ? NULL : json, 0);
}

static int get(const struct store_fixture *fixture, const char *url, const char *id)
{
    char json[32];
    (void)fixture, (void)url;
    if (!store_memory_get_rows(application.store, "k", id, json, sizeof json))
        return TABLES_NO_ROW;
    return (int)strtol(json + strlen("{\"n\":"), NULL, 10);
}

static void use_taking_map(const struct store_fixture *fixture, const char *url)
{
    (void)fixture, (void)url;
    store_memory_map_taking(application.store, "k", false);
}

static void hold(const struct store_fixture *fixture, const char *url, const char *id)
{
    static const char *held;
    (void)fixture, (void)url;
    store_memory_hold_keeper(application.store, "k", id != NULL ? id : held, id != NULL);
    held = id;
}

int main(void)
{
    const struct store_fixture store = {.name = "memory", .create = create, .destroy = destroy};
    const struct store_tables_fixture tables = {&store, use_map, set, get, use_taking_map, hold};
    return store_contract_tables_run(&tables) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
