//go:build libsqlite3

// With this tag, mattn/go-sqlite3 links to the system's SQLite. Without it, go vet would compile
// the copy that comes with that driver, which takes minutes.

package differential

import _ "github.com/mattn/go-sqlite3"
