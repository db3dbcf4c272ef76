#!/bin/sh
# Goes on after errors in a script, and still exits with 1.
lockstep -m csv "$NODE" <<'SQL'
INSERT INTO customers(name) VALUES ('Bob');
SELEC 1;
INSERT INTO customers(name) VALUES ('Cy'), ('Ada');
INSERT OR FAIL INTO customers(name) VALUES ('Di'), (NULL);
.nonsense
SELECT missing FROM orders; INSERT INTO customers(name) VALUES ('Ed');
SQL
