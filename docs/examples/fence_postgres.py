"""Deposits an amount under a lock. PostgreSQL refuses a holder that has been replaced.

    python3 fence_postgres.py DSN AMOUNT

It needs psycopg2 (Debian: python3-psycopg2). A DSN is for example `dbname=test`.
Between its read and its write, it waits for a line of input. Stop it there with Ctrl-Z, and run
a second copy. Then resume the first with `fg`, and press Enter: its write is refused."""

import sys

import coord
import psycopg2

dsn, amount = sys.argv[1], int(sys.argv[2])
connection = psycopg2.connect(dsn)
connection.autocommit = True
database = connection.cursor()

with coord.connect(ttl=2) as cell, cell.lock("/bank/account") as lock:
    token = lock.token
    database.execute("CREATE TABLE IF NOT EXISTS account"
                     " (id int PRIMARY KEY, balance bigint NOT NULL, fence bigint NOT NULL)")
    # The read raises the fence, so no earlier holder can write after it.
    database.execute("INSERT INTO account VALUES (1, 0, %s) ON CONFLICT (id)"
                     " DO UPDATE SET fence = excluded.fence WHERE account.fence <= excluded.fence"
                     " RETURNING balance", [token])
    row = database.fetchone()
    if row is None:
        sys.exit(f"refused: token {token} is stale")
    print(f"read {row[0]} with token {token}", flush=True)

    # Checking lock.lost would not be enough: a pause can come right after any check.
    sys.stdin.readline()

    database.execute("UPDATE account SET balance = %s WHERE id = 1 AND fence = %s",
                     [row[0] + amount, token])
    if database.rowcount == 0:
        sys.exit(f"refused: token {token} is stale")
    print(f"wrote {row[0] + amount}")
