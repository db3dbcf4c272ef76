#!/bin/sh
# Creates objects whose text has semicolons and comments, and lists them.
lockstep -m list "$NODE" <<'SQL'
-- A comment; it has a semicolon and an ' apostrophe.
CREATE TABLE "odd; name"([a;b] TEXT DEFAULT ';', `c` /* ; */ INT);
CREATE INDEX by_customer ON orders(customer); CREATE VIEW vips AS SELECT name FROM customers WHERE vip;
CREATE TRIGGER log AFTER DELETE ON orders BEGIN
  INSERT INTO "odd; name" VALUES (CASE WHEN old.total > 5 THEN 'big; END;' ELSE 'small' END, old.id);
END;
DELETE FROM orders WHERE customer = 1; -- The trigger runs twice.
INSERT INTO "odd; name" VALUES ('a text
.tables
-- that goes on', 0);
.tables
.indexes orders
.schema ord%
SELECT name FROM sqlite_master ORDER BY name
SQL
