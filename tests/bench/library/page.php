<?php

// A page with five reads and one write in PDO. compare.py describes the arguments and the commands.

declare(strict_types=1);

const ARTICLES = 200;

function connect(string $database): PDO
{
    return new PDO($database === 'postgres' ? 'pgsql:dbname=postgres' : "sqlite:$database");
}

/** Returns a function that runs a statement with its arguments, and returns the rows. */
function runner(PDO $db, bool $reuses): Closure
{
    $kept = [];
    return function (string $sql, int ...$arguments) use ($db, $reuses, &$kept): array {
        $statement = $reuses ? ($kept[$sql] ??= $db->prepare($sql)) : $db->prepare($sql);
        $statement->execute($arguments);
        return $statement->fetchAll(PDO::FETCH_ASSOC);
    };
}

function page(Closure $run, int $id): void
{
    $author = $run('SELECT * FROM articles WHERE id = ?', $id)[0]['author_id'];
    $run('SELECT * FROM authors WHERE id = ?', $author);
    $run('SELECT * FROM comments WHERE article_id = ? ORDER BY id DESC LIMIT 5', $id);
    $run('SELECT count(*) FROM articles WHERE author_id = ?', $author);
    $run('SELECT id, title FROM articles ORDER BY id DESC LIMIT 5');
    $run('UPDATE articles SET views = views + 1 WHERE id = ?', $id);
}

/** @return list<float> */
function timePages(Closure $getRunner, float $seconds): array
{
    $times = [];
    $deadline = hrtime(true) + $seconds * 1e9;
    do {
        $start = hrtime(true);
        page($getRunner(), count($times) % ARTICLES);
        $times[] = (hrtime(true) - $start) / 1e9;
    } while (hrtime(true) < $deadline);
    return $times;
}

[, $database, $variant] = $argv;
$persistent = $variant === 'reconnecting' ? null : runner(connect($database), $variant === 'reused');
$getRunner = fn (): Closure => $persistent ?? runner(connect($database), false);
while (($line = fgets(STDIN)) !== false) {
    echo json_encode(match (trim($line)) {
        'views' => $getRunner()('SELECT sum(views) AS n FROM articles')[0]['n'],
        'scan' => iterator_count(connect($database)->query('SELECT * FROM events')),
        default => timePages($getRunner, (float) $line),
    }), "\n";
}
