//go:build libsqlite3

// The import has a file of its own, so that go vet does not compile the driver's copy of SQLite.

package main

import _ "github.com/mattn/go-sqlite3"
