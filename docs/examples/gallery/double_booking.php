<?php

// Two processes book the same seat, through PHP's own SQLite driver:
//   lockstep-sim test --seeds 1..20 -- \
//     lockstep run --file app.db -- php double_booking.php app.db
//
// Bug: each sees that the seat is free, and then books it in a separate statement.
// Correction (--fixed): one transaction checks and books, and runs again if it fails.

declare(strict_types=1);

const SEAT = '12A';
const ATTEMPTS = 10;
const SQLITE_BUSY = 5;

function bookings(PDO $db): int
{
    $query = $db->prepare('SELECT count(*) FROM booking WHERE seat = ?');
    $query->execute([SEAT]);
    return $query->fetchColumn();
}

function book(PDO $db, string $guest): void
{
    if (bookings($db) === 0) {
        $db->prepare('INSERT INTO booking VALUES (?, ?)')->execute([SEAT, $guest]);
    }
}

function transaction(PDO $db, callable $work): void
{
    for ($attempt = 1;; $attempt++) {
        $db->beginTransaction();
        try {
            $work();
            $db->commit();
            return;
        } catch (PDOException $error) {
            $db->rollBack();
            if ($error->errorInfo[1] !== SQLITE_BUSY || $attempt === ATTEMPTS) {
                throw $error;
            }
        }
    }
}

$source = "sqlite:$argv[1]";
(new PDO($source))->exec('CREATE TABLE booking (seat TEXT, guest TEXT)');
foreach (['first', 'second'] as $guest) {
    if (pcntl_fork() === 0) {
        $db = new PDO($source);
        $work = fn () => book($db, $guest);
        in_array('--fixed', $argv, true) ? transaction($db, $work) : $work();
        exit(0);
    }
}
while (pcntl_wait($status) > 0) {
    if ($status !== 0) {
        exit(2);
    }
}
$count = bookings(new PDO($source));
if ($count !== 1) {
    fwrite(STDERR, 'seat ' . SEAT . " has $count bookings\n");
    exit(1);
}
