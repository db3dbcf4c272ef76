development: {adapter: sqlite3, database: db/development.sqlite3, timeout: 5000}
test: {adapter: sqlite3, database: db/test.sqlite3, timeout: 5000}
