#!/bin/sh
# Another process creates a table between a transaction's read and its write. The program is in UTC,
# outside UTC, and then has a function of its own.
cat >input/deposit.py <<'PYTHON'
import os, sqlite3, subprocess, sys
db = sqlite3.connect("input/app.db", isolation_level=None)
if sys.argv[1] == "with_a_function":
    db.create_function("slugify", 1, str.lower)
db.execute("SELECT 1").fetchall()
db.execute("BEGIN")
(balance,), = db.execute("SELECT balance FROM accounts WHERE id = 2").fetchall()
subprocess.run(["lockstep", "-e", f"CREATE TABLE {sys.argv[1]}(a)", os.environ["NODE"]],
               check=True, capture_output=True)
db.execute("UPDATE accounts SET balance = ? WHERE id = 2", (balance + 1,))
db.execute("COMMIT")
print(sys.argv[1], "has committed")
PYTHON
mkdir input/app.db
deposit() { TZ=$1 lockstep run --database "input/app.db=$NODE" -- /usr/bin/python3 input/deposit.py "$2"; }
deposit UTC in_utc && deposit CET-1 outside_utc && deposit UTC with_a_function
