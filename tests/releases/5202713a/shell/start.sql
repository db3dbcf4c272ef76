CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, joined DATE, vip BOOLEAN);
CREATE TABLE orders(id INTEGER PRIMARY KEY, customer REFERENCES customers ON DELETE CASCADE, total REAL CHECK (total >= 0));
INSERT INTO customers VALUES (1, 'Ada', '2026-01-02', 1), (2, 'Zoë, "Z"', NULL, 0);
INSERT INTO orders VALUES (1, 1, 10), (2, 1, 2.5), (3, 2, 40);
