#!/bin/sh
# Prints 3 MB of rows from a transaction that deletes them, and then from a lone RETURNING.
for export in 'BEGIN; SELECT * FROM notes; DELETE FROM notes; COMMIT;' 'DELETE FROM notes RETURNING *;'; do
  lockstep -b -m csv -e '.quiet on' -e "CREATE TABLE IF NOT EXISTS notes(id INTEGER PRIMARY KEY, body);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 3000)
    INSERT INTO notes SELECT i, printf('%01000d', i) FROM n" -e "$export" "$NODE" >input/notes.csv || exit
  wc -l <input/notes.csv
  cksum <input/notes.csv
done
