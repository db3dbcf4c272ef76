#!/bin/sh
# After a failed copy of the marker, a migration may still rebuild a table, but may not drop one with rows.
cat >input/migrate.php <<'PHP'
<?php
$db = new PDO('sqlite:app.db');
$db->beginTransaction();
$db->exec('CREATE TABLE new_accounts(id INTEGER PRIMARY KEY, name TEXT UNIQUE, balance INTEGER)');
$db->exec('INSERT INTO new_accounts SELECT * FROM accounts');
$db->exec('DROP TABLE accounts');
$db->exec('ALTER TABLE new_accounts RENAME TO accounts');
$db->commit();
foreach (['entries', 'accounts'] as $table) {
    try {
        $db->exec("DROP TABLE $table");
        echo "$table is dropped\n";
    } catch (PDOException $error) {
        echo "$table gives error {$error->errorInfo[1]}\n";
    }
}
PHP
cd input || exit
lockstep run --file "app.db=$NODE" -- sh -c 'cp app.db copy.db || echo "the copy fails"; php migrate.php' 2>/dev/null
