#!/bin/sh
# Stamps rows in several statements, and deletes those with an older stamp. Only the unstamped row may go.
{
  echo ".quiet on
    CREATE TABLE products(id INTEGER PRIMARY KEY, seen_at DEFAULT (unixepoch('subsec')));
    INSERT INTO products VALUES (0, 0);
    BEGIN;"
  seq 3000 | sed 's/.*/INSERT INTO products(id) VALUES (&);/'
  echo "DELETE FROM products WHERE seen_at < unixepoch('subsec');
    COMMIT;
    SELECT count(*), min(id), count(DISTINCT seen_at) AS times FROM products;
    DROP TABLE products;"
} | lockstep -b -m csv "$NODE"
