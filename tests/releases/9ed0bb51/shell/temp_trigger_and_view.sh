#!/bin/sh
# Audits a change with a TEMP trigger, and exports a TEMP view.
lockstep -b -m csv "$NODE" <<'SQL'
CREATE TABLE audit(id, was);
CREATE TEMP TRIGGER note AFTER UPDATE ON orders BEGIN INSERT INTO audit VALUES (old.id, old.total); END;
CREATE TEMP VIEW changed AS SELECT id, was, total FROM audit JOIN orders USING (id);
UPDATE orders SET total = 1 WHERE id = 1;
BEGIN; UPDATE orders SET total = 3 WHERE id = 3; COMMIT;
.output changed.csv
SELECT * FROM changed;
SQL
lockstep -e 'UPDATE orders SET total = 2 WHERE id = 2' "$NODE"
