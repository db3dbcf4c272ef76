#!/bin/sh
# Deletes the database's file and creates a table, as test runners do. Only `disposable` lets that drop the tables.
cat >input/reset.php <<'PHP'
<?php
unlink($argv[1]);
try {
    (new PDO("sqlite:$argv[1]"))->exec('CREATE TABLE fresh(a)');
    echo "reset\n";
} catch (PDOException $error) {
    echo "error {$error->errorInfo[1]}\n";
}
PHP
cd input || exit
lockstep run --file "production.db=$NODE" -- php reset.php production.db 2>/dev/null
lockstep -m csv -e 'SELECT count(*) AS accounts FROM accounts' "$NODE"
lockstep run --file "test.db=$NODE?disposable" -- php reset.php test.db 2>/dev/null
