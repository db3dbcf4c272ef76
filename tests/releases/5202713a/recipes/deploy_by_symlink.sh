#!/bin/sh
# Opens a connection after a deploy has switched the link `current` and deleted the first release.
cd input || exit
mkdir shared first second
ln -s ../shared first/db
ln -s ../shared second/db
ln -s first current
cat >worker.php <<'PHP'
<?php
foreach (['before', 'after'] as $token) {
    (new PDO("sqlite:$argv[1]"))->exec("INSERT INTO entries(token) VALUES ('$token')");
    system('ln -sfn second current && rm -rf first');
    clearstatcache(true);
}
PHP
lockstep run --file "$PWD/current/db/app.db=$NODE" -- php worker.php "$PWD/current/db/app.db" 2>/dev/null
