#!/bin/sh
# Runs PHP with only the variables of the guide's systemd unit, and then of its image.
mkdir -p input/db/production.sqlite3 input/tmp
for prefix in Environment= 'ENV '; do
  sed -n "s|/usr/lib|$LIBRARIES|; s|/srv/bank|$PWD/input|; s|one:4001,two:4001,three:4001|$NODE|; s|^$prefix||p" \
    "$GUIDES/sqlite-library.txt" >input/variables
  cat >input/service.php <<'PHP'
<?php
$db = new PDO('sqlite:input/db/production.sqlite3');
$db->exec("INSERT INTO entries(token) VALUES ('service')");
echo $db->query('SELECT count(*) FROM entries')->fetchColumn(), " entries\n";
(new PDO('sqlite:input/tmp/cache'))->exec('CREATE TABLE IF NOT EXISTS t(a)');
try {
    (new PDO('sqlite:input/db/other.sqlite3'))->exec('CREATE TABLE t(a)');
} catch (PDOException) {
    echo "another file is refused\n";
}
PHP
  tr '\n' '\0' <input/variables | xargs -0 sh -c 'env "$@" LOCKSTEP_PASSWORD=secret php input/service.php' sh
done
cd input && find db tmp -type f ! -name LOCKSTEP.txt
