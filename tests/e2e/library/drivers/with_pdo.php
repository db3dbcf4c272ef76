<?php

// Prints what PDO returns for types, reused statements, metadata, errors and transactions.

function refused(callable $action): void
{
    try {
        $action();
        throw new LogicException('the statement should have failed');
    } catch (PDOException $e) {
        var_dump($e->errorInfo);
    }
}

$db = new PDO('sqlite:app.db', options: [PDO::SQLITE_ATTR_EXTENDED_RESULT_CODES => true]);
$reader = new PDO('sqlite:app.db', options: [PDO::SQLITE_ATTR_OPEN_FLAGS => PDO::SQLITE_OPEN_READONLY]);
$db->exec('PRAGMA foreign_keys = ON; CREATE TABLE item (id INTEGER PRIMARY KEY, value UNIQUE,
    parent INT REFERENCES item DEFERRABLE INITIALLY DEFERRED)');
$insert = $db->prepare('INSERT INTO item (value) VALUES (:value)');
$values = [[PHP_INT_MIN, PDO::PARAM_INT], ["Zoë\0📚", PDO::PARAM_STR], ['', PDO::PARAM_STR], ['', PDO::PARAM_LOB],
    ["\0\xff", PDO::PARAM_LOB], [null, PDO::PARAM_NULL], [true, PDO::PARAM_BOOL], ["\xff\xfe", PDO::PARAM_STR]];
foreach ($values as [$value, $type]) {
    $insert->bindValue('value', $value, $type);
    var_dump($insert->execute(), $insert->rowCount(), $db->lastInsertId());
}
$select = $db->query('SELECT id AS number, value, 0.1 + 0.2, 1e999 FROM item ORDER BY id');
var_dump(array_map($select->getColumnMeta(...), [0, 1, 2]), $select->fetchAll(PDO::FETCH_ASSOC));
var_dump($db->query('UPDATE item SET parent = 1 WHERE id > 6 RETURNING id')->fetchAll(PDO::FETCH_COLUMN));

refused(fn () => $db->exec('INSERT INTO item (value) VALUES (1)'));
refused(fn () => $db->prepare('SELECT * FROM missing'));
refused(fn () => $db->prepare('SELEC 1'));
refused(fn () => $reader->exec('DELETE FROM item'));

$db->beginTransaction();
var_dump($db->exec('DELETE FROM item'), $reader->query('SELECT count(*) FROM item')->fetchAll());
$db->rollBack();

// A deferred constraint fails the commit, and leaves the transaction open.
$db->beginTransaction();
$db->exec('INSERT INTO item (parent) VALUES (99)');
refused($db->commit(...));
$db->exec('INSERT INTO item (id) VALUES (99)');
$db->commit();

$db->beginTransaction();
$insert->execute(['value' => 'left open at exit']);
