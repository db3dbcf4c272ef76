<?php

// Writes until the file "stop" exists. library_faults_test describes the output.

require 'application.php';

function emit(mixed ...$fields): void
{
    echo json_encode($fields) . "\n";
}

function newToken(): string
{
    return 'php-' . getmypid() . ' ' . bin2hex(random_bytes(16));
}

class ReportingConnection extends App\Providers\ClusterConnection
{
    protected function handleTransactionException(Throwable $e, $currentAttempt, $maxAttempts)
    {
        parent::handleTransactionException($e, $currentAttempt, $maxAttempts);
        emit('error', $e->errorInfo[1], $e->errorInfo[2]);
    }
}

ReportingConnection::resolverFor('sqlite', fn (...$arguments) => new ReportingConnection(...$arguments));
config(['database.connections.sqlite.options' => [PDO::SQLITE_ATTR_EXTENDED_RESULT_CODES => true]]);
$transfer = function () use (&$token): int {
    $token = newToken();
    [$source, $target] = collect([1, 2, 3, 4])->shuffle();
    $balances = DB::table('accounts')->whereIn('id', [$source, $target])->pluck('balance', 'id');
    DB::table('accounts')->where('id', $source)->update(['balance' => $balances[$source] - 1]);
    usleep(rand(0, 20_000));
    DB::transaction(fn () => DB::table('accounts')->where('id', $target)
        ->update(['balance' => $balances[$target] + 1]));
    return DB::table('entries')->insertGetId(compact('token', 'source', 'target'));
};
while (!file_exists('stop')) {
    $token = newToken();
    try {
        $id = rand(0, 9) < 3 ? DB::table('entries')->insertGetId(compact('token')) : DB::transaction($transfer, 5);
        emit('committed', $token, $id);
    } catch (PDOException $e) {
        [, $code, $message] = $e->errorInfo ?? throw $e;
        emit('error', $code, $message);
        if ($code === 10) {
            emit('unknown', $token, null);
        }
    }
    // A page opens a new connection, and a queue worker keeps its own.
    if (rand(0, 9) === 0) {
        DB::purge();
    }
    usleep(rand(0, 400_000));
}
