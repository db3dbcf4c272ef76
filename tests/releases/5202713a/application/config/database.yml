# The guide adds the section "production".
default: &default {adapter: sqlite3, timeout: 5000}
development: {<<: *default, database: storage/development.sqlite3}
test: {<<: *default, database: storage/test.sqlite3}
