<?php
// Uses PHP's sessions for libraries_test.go, which describes the arguments and the lines.

[, $name, $database, $number] = $argv;
$locking = $name === 'PHP lock';
$query = http_build_query(['auth' => ['user' => getenv('REDIS_USER'), 'pass' => getenv('REDIS_PASSWORD')], 'database' => $database]);
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', 'tls://127.0.0.1:' . getenv('REDIS_PORT') . "?$query");
ini_set('redis.session.locking_enabled', $locking ? '1' : '0');
ini_set('redis.session.lock_expire', $number);

// The handler reports a lock that it has not got as a notice, and goes on.
$problem = null;
set_error_handler(function (int $level, string $message) use (&$problem) {
    $problem ??= $message;
});

function isKept(): bool
{
    session_id(session_create_id());
    session_start();
    $_SESSION['word'] = $word = uniqid();
    session_write_close();
    $_SESSION = [];
    session_start(['read_and_close' => true]);
    return ($_SESSION['word'] ?? null) === $word;
}

function take(): bool
{
    session_id('shared');
    return session_start();
}

while (($line = fgets(STDIN)) !== false) {
    $problem = null;
    try {
        $done = trim($line) === 'release' ? session_write_close() : ($locking ? take() : isKept());
    } catch (RedisException $error) {
        $problem = $error->getMessage();
    }
    $said = $problem === null ? ($done ? 'yes' : 'no') : ($locking && str_contains($problem, 'lock') ? 'no' : $problem);
    if ($said !== 'yes') {
        session_abort();
    }
    fwrite(STDOUT, "$said\n"); // echo would count as the beginning of a page
}
