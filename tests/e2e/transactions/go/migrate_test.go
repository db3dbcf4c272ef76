// golang-migrate with its standard SQLite driver, on a connection of libsql-client-go.
package clients

import (
	"testing"
	"testing/fstest"

	"github.com/golang-migrate/migrate/v4"
	"github.com/golang-migrate/migrate/v4/database/sqlite3"
	"github.com/golang-migrate/migrate/v4/source/iofs"
)

func TestMigrationsApplyAtomicallyAndRevert(t *testing.T) {
	db := open(t, "schema_migrations", "notes")
	source, err := iofs.New(fstest.MapFS{
		"1_notes.up.sql":   {Data: []byte("CREATE TABLE notes(body TEXT);\nINSERT INTO notes VALUES('a;b');\n")},
		"1_notes.down.sql": {Data: []byte("DROP TABLE notes;")},
		"2_stars.up.sql":   {Data: []byte("ALTER TABLE notes ADD stars INTEGER; UPDATE notes SET stars = 5;")},
		"2_stars.down.sql": {Data: []byte("ALTER TABLE notes DROP stars;")},
		"3_broken.up.sql":  {Data: []byte("DELETE FROM notes; INSERT INTO missing VALUES(1);")},
	}, ".")
	check(t, err)
	target, err := sqlite3.WithInstance(db, &sqlite3.Config{})
	check(t, err)
	migration, err := migrate.NewWithInstance("iofs", source, "sqlite3", target)
	check(t, err)

	expectError(t, migration.Up(), "no such table: missing")
	version, dirty, err := migration.Version()
	check(t, err)
	expect(t, "version", version, 3)
	expect(t, "dirty", dirty, true)
	expect(t, "stars after the failed migration", number(t, db, "SELECT sum(stars) FROM notes"), 5)

	check(t, migration.Force(2))
	check(t, migration.Down())
	expect(t, "tables", number(t, db, "SELECT count(*) FROM sqlite_schema WHERE name = 'notes'"), 0)
}
