#!/bin/sh
# Runs PHP with only the variables of the guide's systemd unit, and then behind the entry point of its image.
cd input || exit
mkdir db tmp
cp "$LIBRARIES/lockstep/marker.db" db/bank.db
sed "s|/usr/lib|$LIBRARIES|; s|/srv/bank|$PWD|g; s|one:4001,two:4001,three:4001|$NODE|" \
  "$GUIDES/sqlite-library.txt" >guide
sed -n 's|^Environment=||p' guide >unit
sed -n 's|^ENTRYPOINT \["\(.*\)"]$|\1|p' guide | sed 's|", "|\n|g' >image
cat >service.php <<'PHP'
<?php
$db = new PDO('sqlite:db/bank.db');
$db->exec("INSERT INTO entries(token) VALUES ('service')");
echo $db->query('SELECT count(*) FROM entries')->fetchColumn(), " entries\n";
(new PDO('sqlite:tmp/cache'))->exec('CREATE TABLE IF NOT EXISTS t(a)');
try {
    (new PDO('sqlite:db/other.db'))->exec('CREATE TABLE t(a)');
} catch (PDOException) {
    echo "another file is refused\n";
}
PHP
for prefix in unit image; do
  tr '\n' '\0' <$prefix | xargs -0 sh -c 'LOCKSTEP_PASSWORD=secret env "$@" php service.php' sh 2>/dev/null || exit
done
find db tmp -type f ! -name '.*' | sort
