/* Deposits an amount under a lock. SQLite refuses a holder that has been replaced.
 *
 *   cc fence_sqlite.c -o fence_sqlite $(pkg-config --cflags --libs coord sqlite3)
 *   ./fence_sqlite DATABASE AMOUNT
 *
 * Between its read and its write, it waits for a line of input. Stop it there with Ctrl-Z, and run
 * a second copy. Then resume the first with `fg`, and press Enter: its write is refused. */
#include <coord/coord.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

static const char schema[] = "CREATE TABLE IF NOT EXISTS account"
                             " (id INTEGER PRIMARY KEY, balance NOT NULL, fence NOT NULL)";
/* The read raises the fence, so no earlier holder can write after it. */
static const char fenced_read[] = "INSERT INTO account VALUES (1, ?2, ?1) ON CONFLICT (id)"
                                  " DO UPDATE SET fence = ?1 WHERE fence <= ?1 RETURNING balance";
static const char fenced_write[] =
    "UPDATE account SET balance = ?2 WHERE id = 1 AND fence = ?1 RETURNING balance";

/* False, with a message, if the statement failed or changed no row. */
static bool run(sqlite3 *database, const char *sql, long long token, long long *balance)
{
    sqlite3_stmt *statement = NULL;
    int code = sqlite3_prepare_v2(database, sql, -1, &statement, NULL);
    if (code == SQLITE_OK) {
        sqlite3_bind_int64(statement, 1, token);
        sqlite3_bind_int64(statement, 2, *balance);
        code = sqlite3_step(statement);
    }
    if (code == SQLITE_ROW)
        *balance = sqlite3_column_int64(statement, 0);
    if (sqlite3_finalize(statement) == SQLITE_OK && code == SQLITE_ROW)
        return true;
    if (code == SQLITE_DONE)
        fprintf(stderr, "refused: token %lld is stale\n", token);
    else
        fprintf(stderr, "%s\n", sqlite3_errmsg(database));
    return false;
}

static bool deposit(sqlite3 *database, long long token, long long amount)
{
    long long balance = 0;
    if (!run(database, fenced_read, token, &balance))
        return false;
    printf("read %lld with token %lld\n", balance, token);
    fflush(stdout);

    /* Checking coord_lock_safe_ms would not be enough: a pause can come right after any check. */
    getchar();

    balance += amount;
    if (!run(database, fenced_write, token, &balance))
        return false;
    printf("wrote %lld\n", balance);
    return true;
}

int main(int argc, char **argv)
{
    const char *path = "/bank/account";
    coord_session_options options = COORD_SESSION_OPTIONS_INIT;
    coord_client *client;
    coord_session *session;
    coord_lock *lock;
    sqlite3 *database;
    if (argc != 3) {
        fprintf(stderr, "usage: fence_sqlite DATABASE AMOUNT\n");
        return 2;
    }
    if (sqlite3_open(argv[1], &database) != SQLITE_OK ||
        sqlite3_busy_timeout(database, 5000) != SQLITE_OK ||
        sqlite3_exec(database, schema, NULL, NULL, NULL) != SQLITE_OK) {
        fprintf(stderr, "%s: %s\n", argv[1], sqlite3_errmsg(database));
        return 1;
    }
    options.ttl_ms = 2000;
    if (coord_client_open(NULL, NULL, &client) != COORD_OK ||
        coord_session_open(client, &options, &session) != COORD_OK ||
        coord_lock_path(session, path, NULL, COORD_FOREVER, &lock) != COORD_OK) {
        fprintf(stderr, "no lock: %s\n", coord_error_detail());
        return 1;
    }
    bool done = deposit(database, (long long)coord_lock_token(lock), strtoll(argv[2], NULL, 10));
    coord_unlock(lock, 5000);
    coord_session_close(session, 5000);
    coord_client_close(client);
    sqlite3_close(database);
    return done ? 0 : 1;
}
