//go:build native

package main

import (
	"database/sql"
	"log"

	_ "github.com/tursodatabase/go-libsql"
)

// GORM's dialector links a SQLite of its own, whose symbols collide with libSQL's.
func newGormWriter(*sql.DB) writer {
	log.Fatal("this binary has no GORM; build it without the tag native")
	return nil
}
