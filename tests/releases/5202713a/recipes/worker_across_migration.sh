#!/bin/sh
# Runs the same text in one process before and after another process has changed its table.
cat >input/worker.php <<'PHP'
<?php
foreach (['', 'ALTER TABLE accounts ADD owner DEFAULT 7', 'ALTER TABLE accounts DROP name', 'DROP TABLE accounts'] as $change) {
    $change && exec('lockstep -e ' . escapeshellarg($change) . ' "$NODE"');
    try {
        $query = (new PDO('sqlite:app.db'))->prepare('SELECT * FROM accounts WHERE id = ?');
        $query->execute([1]);
        echo json_encode($query->fetchAll(PDO::FETCH_ASSOC)), "\n";
    } catch (PDOException $error) {
        echo $error->errorInfo[2], "\n";
    }
}
PHP
cd input || exit
lockstep run --file "app.db=$NODE" -- php worker.php 2>/dev/null
