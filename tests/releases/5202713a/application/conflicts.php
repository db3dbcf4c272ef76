<?php

// Makes the first attempt of a transaction fail at each place in turn, and prints the number of attempts.

require 'application.php';

$other = new PDO('sqlite:database/database.sqlite');
foreach (['statement', 'nested', 'commit', 'callback'] as $token) {
    $attempts = 0;
    try {
        DB::transaction(function () use ($other, $token, &$attempts): void {
            $attempts++;
            $interfere = fn (string $place) => $place === $token && $attempts === 1
                && $other->exec('UPDATE accounts SET balance = balance + 1');
            DB::afterCommit(fn () => $token === 'callback'
                ? throw new PDOException('database is locked') : print("$token $attempts\n"));
            DB::table('accounts')->first();
            $interfere('statement');
            DB::transaction(function () use ($interfere, $token): void {
                DB::table('entries')->insert(compact('token'));
                $interfere('nested');
                DB::table('entries')->count();
            });
            $interfere('commit');
        }, 5);
    } catch (PDOException) {
        echo "$token raised\n";
    }
}
