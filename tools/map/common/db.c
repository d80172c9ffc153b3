/* See db.h. */
#include "tools/map/common/db.h"

#include <libpq-fe.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void *db__must(void *memory)
{
    if (memory != NULL)
        return memory;
    fprintf(stderr, "troupe map: out of memory\n");
    exit(1);
}

const char *db__keep(struct db_rows *rows, const char *text)
{
    size_t bytes = text == NULL ? 0 : strlen(text) + 1;
    return text == NULL ? NULL : memcpy(db__must(arena_alloc(&rows->arena, bytes)), text, bytes);
}

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool db_open(struct db *db, const char *url)
{
    *db = (struct db){.dialect = begins(url, "sqlite:") ? SQL_SQLITE : SQL_POSTGRES};
    arena_init(&db->arena, 0, 0);
    if (db->dialect == SQL_SQLITE)
        return db__sqlite_open(db, url + strlen("sqlite:"));
    if (begins(url, "postgres://") || begins(url, "postgresql://"))
        return db__postgres_open(db, url);
    return db_fail(
        db, "maps need a SQL store: use --store postgres://USER@HOST/DATABASE or sqlite:FILE");
}

void db_close(struct db *db)
{
    PQfinish(db->pg);
    sqlite3_close(db->sqlite);
    arena_close(&db->arena);
}

bool db_query(struct db *db, const char *sql, struct db_params params, struct db_rows *rows)
{
    struct db_rows got = {0};
    db->code[0] = db->table[0] = '\0';
    db->busy = db->denied = false;
    arena_init(&got.arena, 0, 0);
    bool ok = db->dialect == SQL_SQLITE ? db__sqlite_query(db, sql, params, &got)
                                        : db__postgres_query(db, sql, params, &got);
    if (!ok || rows == NULL)
        db_rows_free(&got);
    if (rows != NULL)
        *rows = got;
    return ok;
}

bool db_run(struct db *db, const char *sql, struct db_params params)
{
    return db_query(db, sql, params, NULL);
}

const char *db_value(struct db *db, const char *sql, struct db_params params)
{
    struct db_rows rows;
    if (!db_query(db, sql, params, &rows))
        return NULL;
    const char *cell = rows.n > 0 && rows.columns_n > 0 ? db_cell(&rows, 0, 0) : NULL;
    const char *value = db_printf(db, "%s", cell == NULL ? "" : cell);
    db_rows_free(&rows);
    return value;
}

const char *db_cell(const struct db_rows *rows, size_t row, size_t column)
{
    return rows->cells[row * rows->columns_n + column];
}

uint64_t db_number(const struct db_rows *rows, size_t row, size_t column)
{
    const char *cell = db_cell(rows, row, column);
    return cell == NULL || cell[0] == '-' ? 0 : strtoull(cell, NULL, 10);
}

void db_rows_free(struct db_rows *rows)
{
    free(rows->cells);
    arena_close(&rows->arena);
    *rows = (struct db_rows){0};
}

bool db_begin(struct db *db, bool writes)
{
    if (db->dialect == SQL_SQLITE)
        return db_run(db, writes ? "BEGIN IMMEDIATE" : "BEGIN", DB_NO_PARAMS);
    /* Settings of the transaction alone: behind a pooler, the session is somebody else's next. */
    return db_run(db, writes ? "BEGIN ISOLATION LEVEL READ COMMITTED" : "BEGIN READ ONLY",
                  DB_NO_PARAMS) &&
           db_run(db,
                  "SELECT set_config('TimeZone', 'UTC', true), set_config('jit', 'off', true),"
                  " set_config('DateStyle', 'ISO, YMD', true),"
                  " set_config('row_security', 'off', true),"
                  " set_config('standard_conforming_strings', 'on', true)",
                  DB_NO_PARAMS);
}

bool db_commit(struct db *db)
{
    return db_run(db, "COMMIT", DB_NO_PARAMS);
}

void db_rollback(struct db *db)
{
    if (db->dialect == SQL_SQLITE)
        sqlite3_exec(db->sqlite, "ROLLBACK", NULL, NULL, NULL);
    else if (PQtransactionStatus(db->pg) != PQTRANS_IDLE)
        PQclear(PQexec(db->pg, "ROLLBACK"));
}

bool db_fail(struct db *db, const char *format, ...)
{
    char error[DB_ERROR_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(error, sizeof error, format, args);
    va_end(args);
    memcpy(db->error, error, sizeof error);
    return false;
}

bool db_fail_at(struct db *db, unsigned line, const char *format, ...)
{
    char why[DB_ERROR_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    return db_fail(db, "line %u: %s", line, why);
}

bool db_extend_error(struct db *db, const char *format, ...)
{
    size_t len = strlen(db->error);
    va_list args;
    va_start(args, format);
    vsnprintf(db->error + len, sizeof db->error - len, format, args);
    va_end(args);
    return false;
}

char *db_printf(struct db *db, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t bytes = (size_t)vsnprintf(NULL, 0, format, args) + 1;
    va_end(args);
    char *text = db__must(arena_alloc(&db->arena, bytes));
    va_start(args, format);
    vsnprintf(text, bytes, format, args);
    va_end(args);
    return text;
}

/* Returns the text between quotes, with each of the signs in `doubled` twice. */
static const char *quoted(struct db *db, const char *opening, const char *text, const char *doubled)
{
    char *all = db__must(arena_alloc(&db->arena, 2 * strlen(text) + 4));
    char *to = stpcpy(all, opening);
    for (; *text != '\0'; *to++ = *text++)
        if (strchr(doubled, *text) != NULL)
            *to++ = *text;
    to[0] = doubled[0];
    to[1] = '\0';
    return all;
}

const char *db_name(struct db *db, const char *name)
{
    return quoted(db, "\"", name, "\"");
}

const char *db_literal(struct db *db, const char *text)
{
    /* With E, a backslash means the same whatever the session's settings are. */
    if (db->dialect == SQL_POSTGRES && strchr(text, '\\') != NULL)
        return quoted(db, "E'", text, "'\\");
    return quoted(db, "'", text, "'");
}

char *db_list(const struct db *db, const char *const *texts, size_t n)
{
    bool json = db->dialect == SQL_SQLITE;
    char *list = NULL;
    size_t len = 0;
    FILE *file = db__must(open_memstream(&list, &len));
    fputc(json ? '[' : '{', file);
    for (size_t i = 0; i < n; i++) {
        fputs(i == 0 ? "\"" : ",\"", file);
        for (const char *c = texts[i]; *c != '\0'; c++) {
            if (*c == '"' || *c == '\\')
                fputc('\\', file);
            if (json && (unsigned char)*c < ' ')
                fprintf(file, "\\u%04x", (unsigned)*c);
            else
                fputc(*c, file);
        }
        fputc('"', file);
    }
    fputc(json ? ']' : '}', file);
    return db__must(fclose(file) == 0 ? list : NULL);
}

const char *db_kept_list(struct db *db, const char *const *texts, size_t n)
{
    char *list = db_list(db, texts, n);
    const char *kept = db_printf(db, "%s", list);
    free(list);
    return kept;
}
