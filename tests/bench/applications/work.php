<?php

// The work that PDO does. workers.py describes the arguments and the commands.

declare(strict_types=1);

function open(): PDO
{
    return new PDO(IS_POSTGRES ? 'pgsql:dbname=postgres' : 'sqlite:' . DATABASE);
}

/**
 * Prepares the statement anew, as Laravel and Doctrine do.
 *
 * @return list<array<string, mixed>>
 */
function run(PDO $db, string $sql, int|string ...$arguments): array
{
    $statement = $db->prepare($sql);
    $statement->execute($arguments);
    return $statement->fetchAll(PDO::FETCH_ASSOC);
}

/** One of the five statements has its keys in the text. */
function page(PDO $db, int $reads): int
{
    static $id = 0;
    for ($sum = 0; $reads > 0; $reads -= 5) {
        $id = ($id + 7) % 1990;
        $keys = implode(', ', range($id, $id + 2));
        $author = run($db, 'SELECT * FROM articles WHERE id = ?', $id)[0]['author_id'];
        $sum += run($db, 'SELECT * FROM authors WHERE id = ?', $author)[0]['id']
            + count(run($db, 'SELECT * FROM comments WHERE article_id = ? ORDER BY id DESC LIMIT 5', $id))
            + run($db, 'SELECT count(*) AS n FROM articles WHERE author_id = ?', $author)[0]['n']
            + count(run($db, "SELECT id, title FROM articles WHERE id IN ($keys)"));
    }
    return $sum;
}

function readTransaction(PDO $db, int $reads): int
{
    $db->beginTransaction();
    $sum = page($db, $reads);
    $db->commit();
    return $sum;
}

/** Opens a connection with the settings that Laravel can send, and reads. */
function connect(PDO $db, int $reads): int
{
    $db = open();
    $settings = IS_POSTGRES ? ["SET NAMES 'utf8'", 'SET search_path TO public'] : [
        'PRAGMA foreign_keys = ON', 'PRAGMA busy_timeout = 5000', 'PRAGMA journal_mode = WAL',
        'PRAGMA synchronous = FULL'];
    foreach ($settings as $sql) {
        run($db, $sql);
    }
    return page($db, $reads);
}

function rows(PDO $db, int $count): int
{
    return count(run($db, 'SELECT * FROM events WHERE id < ?', $count));
}

/** Returns the ID of the job that it has claimed, or null. */
function claim(PDO $db): ?int
{
    $db->exec(IS_POSTGRES ? 'BEGIN' : 'BEGIN IMMEDIATE');
    $lock = IS_POSTGRES ? ' FOR UPDATE SKIP LOCKED' : '';
    $id = run($db, "SELECT * FROM jobs WHERE claimed = 0 ORDER BY id LIMIT 1$lock")[0]['id'] ?? null;
    if ($id !== null) {
        run($db, 'UPDATE jobs SET claimed = 1 WHERE id = ?', $id);
    }
    $db->exec('COMMIT');
    return $id;
}

function polls(PDO $db, int $count): int
{
    for ($found = 0; $count > 0; $count--) {
        $found += (int) (claim($db) !== null);
    }
    return $found;
}

function jobs(PDO $db, int $count): int
{
    for ($done = 0; $done < $count; $done++) {
        run($db, 'INSERT INTO jobs (claimed, payload) VALUES (0, ?)', 'send a mail');
        run($db, 'DELETE FROM jobs WHERE id = ?', claim($db));
    }
    return $done;
}

function inserts(PDO $db, int $count): int
{
    $db->beginTransaction();
    $statement = $db->prepare('INSERT INTO notes (number, body) VALUES (?, ?)');
    for ($number = 0; $number < $count; $number++) {
        $statement->execute([$number, "note $number"]);
    }
    $db->commit();
    return $count;
}

/** Makes sure that there are so many tables besides those of schema.sql. */
function addTables(PDO $db, int $count): int
{
    $db->beginTransaction();
    for ($number = 0; $number < $count; $number++) {
        $db->exec("CREATE TABLE IF NOT EXISTS unused$number (id INTEGER PRIMARY KEY, a TEXT, b INTEGER UNIQUE)");
    }
    $db->commit();
    return $count;
}

function putBlob(PDO $db, int $bytes): int
{
    static $blobs = [];
    $statement = $db->prepare('INSERT INTO files (data) VALUES (?)');
    $statement->bindValue(1, $blobs[$bytes] ??= random_bytes($bytes), PDO::PARAM_LOB);
    $statement->execute();
    return $bytes;
}

/** Returns the size of the newest blob. */
function getBlob(PDO $db, int $bytes): int
{
    return strlen(run($db, 'SELECT data FROM files ORDER BY id DESC LIMIT 1')[0]['data']);
}

ini_set('memory_limit', '-1');
define('DATABASE', $argv[1]);
define('IS_POSTGRES', DATABASE === 'postgres');
$db = open();
while (($line = fgets(STDIN)) !== false) {
    [$work, $size] = explode(' ', trim($line));
    $start = hrtime(true);
    $result = $work($db, (int) $size);
    echo json_encode([(hrtime(true) - $start) / 1e9, $result]), "\n";
}
