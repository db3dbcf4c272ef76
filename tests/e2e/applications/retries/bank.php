<?php

// The program of bank.py with PDO. Its arguments are the database's path and the mistake.

declare(strict_types=1);

[, $path, $mistake] = $argv;
$db = new PDO("sqlite:$path");
$db->exec('CREATE TABLE account AS SELECT 100 AS balance');
$balance = fn (): int => $db->query('SELECT balance FROM account')->fetchColumn();
$receipts = [];
foreach ([1, 2, 3] as $number) {
    $given = (object) ['amount' => 9];
    for ($attempt = 1;; $attempt++) {
        $commits = false;
        try {
            $db->beginTransaction();
            $order = $mistake === 'changed_object' ? $given : clone $given;
            $order->amount++;
            $left = $balance() - $order->amount;
            $db->prepare('UPDATE account SET balance = ? + 0')->execute([$left]);
            if ($mistake === 'growing_list') {
                $receipts[] = $number;
            }
            $commits = true;
            $db->commit();
            break;
        } catch (PDOException $error) {
            $db->rollBack();
            if ($commits && $mistake === 'ignored_commit') {
                break;
            }
            $isRetryable = str_contains($error->getMessage(), 'database is locked');
            if (!$isRetryable || $mistake === 'no_retry' || $attempt === 4) {
                throw $error;
            }
        }
    }
    if ($mistake !== 'growing_list') {
        $receipts[] = $number;
    }
}
exit($receipts === [1, 2, 3] && $balance() === 70 ? 0 : 1);
