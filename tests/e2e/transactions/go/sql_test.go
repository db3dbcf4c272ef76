// Tests of unmodified Go clients against a running cluster. ../libsql_test starts the cluster
// and sets LOCKSTEP_URL.
package clients

import (
	"bytes"
	"context"
	"database/sql"
	"math"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/tursodatabase/libsql-client-go/libsql"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got error %v, want one with %q", err, text)
	}
}

// session is a *sql.DB or a *sql.Tx.
type session interface {
	Exec(query string, args ...any) (sql.Result, error)
	QueryRow(query string, args ...any) *sql.Row
}

func run(t *testing.T, s session, query string, args ...any) sql.Result {
	t.Helper()
	result, err := s.Exec(query, args...)
	check(t, err)
	return result
}

func number(t *testing.T, s session, query string, args ...any) (n int64) {
	t.Helper()
	check(t, s.QueryRow(query, args...).Scan(&n))
	return n
}

// open connects to the cluster and drops these tables.
func open(t *testing.T, tables ...string) *sql.DB {
	t.Helper()
	db, err := sql.Open("libsql", os.Getenv("LOCKSTEP_URL"))
	check(t, err)
	t.Cleanup(func() { db.Close() })
	for _, table := range tables {
		run(t, db, "DROP TABLE IF EXISTS "+table)
	}
	return db
}

func TestValuesRoundTrip(t *testing.T) {
	db := open(t, "vals")
	run(t, db, "CREATE TABLE vals(i INTEGER, f REAL, s TEXT, b BLOB, at DATETIME, n)")
	blob, now := []byte{0, 255, 254, 128}, time.Now()
	result := run(t, db, "INSERT INTO vals VALUES(?, ?, ?, ?, ?, ?)", int64(math.MaxInt64), math.Pi, "é😀'", blob, now, nil)
	id, err := result.LastInsertId()
	check(t, err)
	var (
		i  int64
		f  float64
		s  string
		b  []byte
		at time.Time
		n  sql.NullString
	)
	check(t, db.QueryRow("SELECT * FROM vals WHERE rowid = :id", sql.Named("id", id)).Scan(&i, &f, &s, &b, &at, &n))
	if i != math.MaxInt64 || f != math.Pi || s != "é😀'" || !bytes.Equal(b, blob) || !at.Equal(now) || n.Valid {
		t.Fatal("the values changed:", i, f, s, b, at, n)
	}
}

func TestCommitAndRollback(t *testing.T) {
	db := open(t, "items")
	run(t, db, "CREATE TABLE items(id INTEGER PRIMARY KEY); INSERT INTO items VALUES(1)")
	for _, commits := range []bool{false, true} {
		tx, err := db.Begin()
		check(t, err)
		insert, err := tx.Prepare("INSERT INTO items VALUES(?)")
		check(t, err)
		_, err = insert.Exec(2)
		check(t, err)
		_, err = insert.Exec(2)
		expectError(t, err, "UNIQUE constraint failed: items.id")
		expect(t, "rows inside", number(t, tx, "SELECT count(*) FROM items"), 2)
		expect(t, "rows outside", number(t, db, "SELECT count(*) FROM items"), 1)
		if commits {
			check(t, tx.Commit())
		} else {
			check(t, tx.Rollback())
		}
	}
	expect(t, "rows", number(t, db, "SELECT count(*) FROM items"), 2)
}

func TestConnectionKeepsTempTablesAndPragmas(t *testing.T) {
	db, ctx := open(t), context.Background()
	conn, err := db.Conn(ctx)
	check(t, err)
	defer conn.Close()
	for _, query := range []string{"PRAGMA foreign_keys = ON", "CREATE TEMP TABLE scratch AS SELECT 7 AS n"} {
		_, err = conn.ExecContext(ctx, query)
		check(t, err)
	}
	var sum int
	check(t, conn.QueryRowContext(ctx, "SELECT n + foreign_keys FROM scratch, pragma_foreign_keys").Scan(&sum))
	expect(t, "the row plus the setting", sum, 8)
	_, err = db.Exec("SELECT * FROM scratch")
	expectError(t, err, "no such table")
}

func increment(db *sql.DB) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var n int
	if err := tx.QueryRow("SELECT n FROM counter").Scan(&n); err != nil {
		return err
	}
	if _, err := tx.Exec("UPDATE counter SET n = ?", n+1); err != nil {
		return err
	}
	return tx.Commit()
}

func TestConcurrentIncrementsAreNotLost(t *testing.T) {
	const clients, increments = 4, 10
	db := open(t, "counter")
	run(t, db, "CREATE TABLE counter AS SELECT 0 AS n")
	var group sync.WaitGroup
	for range clients {
		group.Go(func() {
			for done := 0; done < increments; {
				if err := increment(db); err == nil {
					done++
				} else if !strings.Contains(err.Error(), "SQLITE_BUSY_SNAPSHOT") {
					t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	expect(t, "counter", number(t, db, "SELECT n FROM counter"), clients*increments)
}

func TestWrongTokenIsReported(t *testing.T) {
	address, _, _ := strings.Cut(os.Getenv("LOCKSTEP_URL"), "?")
	db, err := sql.Open("libsql", address+"?authToken=app:wrong")
	check(t, err)
	defer db.Close()
	_, err = db.Exec("SELECT 1")
	expectError(t, err, "UNAUTHORIZED")
}
