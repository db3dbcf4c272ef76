-- The tables that page.rb and page.php use, for both SQLite and PostgreSQL.
CREATE TABLE authors (id INTEGER PRIMARY KEY, name TEXT);
CREATE TABLE articles (id INTEGER PRIMARY KEY, author_id INTEGER, title TEXT, body TEXT, views INTEGER);
CREATE TABLE comments (id INTEGER PRIMARY KEY, article_id INTEGER, body TEXT);
CREATE INDEX by_author ON articles (author_id);
CREATE INDEX by_article ON comments (article_id);
WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 1999)
INSERT INTO comments SELECT i, i % 200, replace('..........', '.', 'word ') FROM n;
INSERT INTO articles SELECT id, id % 20, 'article ' || id, replace(body, 'word ', body), 0 FROM comments WHERE id < 200;
INSERT INTO authors SELECT id, 'author ' || id FROM comments WHERE id < 20;
ANALYZE;
