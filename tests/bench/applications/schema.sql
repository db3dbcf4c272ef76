-- The tables of the workers, for SQLite. For PostgreSQL, measure_library.sh replaces two types.
CREATE TABLE authors (id INTEGER PRIMARY KEY, name TEXT);
CREATE TABLE articles (id INTEGER PRIMARY KEY, author_id INTEGER, title TEXT, body TEXT, views INTEGER);
CREATE TABLE comments (id INTEGER PRIMARY KEY, article_id INTEGER, body TEXT);
CREATE TABLE events (id INTEGER PRIMARY KEY, kind INTEGER, price DOUBLE PRECISION, name TEXT, note TEXT);
CREATE TABLE notes (id INTEGER PRIMARY KEY, number INTEGER, body TEXT);
CREATE TABLE files (id INTEGER PRIMARY KEY, data BLOB);
CREATE TABLE jobs (id INTEGER PRIMARY KEY, claimed INTEGER, payload TEXT);
CREATE INDEX by_author ON articles (author_id);
CREATE INDEX by_article ON comments (article_id);
WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99999)
INSERT INTO events SELECT i, i % 13, i % 1000 / 4.0, 'event ' || i, replace('..........', '.', 'word ') FROM n;
INSERT INTO comments SELECT id, id % 2000, note FROM events WHERE id < 10000;
INSERT INTO articles SELECT id, id % 200, name, replace(note, 'word ', note), 0 FROM events WHERE id < 2000;
INSERT INTO authors SELECT id, name FROM events WHERE id < 200;
ANALYZE;
