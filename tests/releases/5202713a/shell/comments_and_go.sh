#!/bin/sh
# Runs a script with # comments, and with go and / as the ends of statements.
lockstep -b -m csv "$NODE" <<'SQL'
# DELETE FROM orders;
BEGIN
go
INSERT INTO customers(name) VALUES ('first line
# still the name')
GO
UPDATE orders SET total = total
/
2 WHERE id = 3
/
COMMIT
go
SELECT total FROM orders WHERE id = 3
/
SQL
