// Package differential runs generated programs with mattn/go-sqlite3 on a file and with Lockstep's
// driver on the node in LOCKSTEP_URLS. It compares every result and error, and the final rows.
// docs/reference/go-client.md lists the known differences, which the programs avoid.
// LOCKSTEP_SEEDS changes the number of programs.
package differential

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	_ "lockstep"
)

var ctx = context.Background()

// session is what *sql.DB, *sql.Conn and *sql.Tx have in common.
type session interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
	QueryRowContext(context.Context, string, ...any) *sql.Row
	PrepareContext(context.Context, string) (*sql.Stmt, error)
}

// client is a pool, and the connection and transaction that the program has taken from it.
type client struct {
	db   *sql.DB
	conn *sql.Conn
	tx   *sql.Tx

	// An INSERT that fails can still change SQLite's last rowid, which the server does not report.
	isRowidUnsure bool
}

func (c *client) session() session {
	switch {
	case c.tx != nil:
		return c.tx
	case c.conn != nil:
		return c.conn
	}
	return c.db
}

// step is one call by one of two clients. It returns all that the program can see of the outcome.
type step struct {
	client int
	name   string
	run    func(*client) string
}

func describeError(err error) string {
	switch {
	case err == nil:
		return "ok"
	case strings.Contains(err.Error(), "database is locked"): // Lockstep adds the cause.
		return "error: database is locked"
	}
	return "error: " + err.Error()
}

func (c *client) describeResult(text string, result sql.Result, err error) string {
	if err != nil {
		c.isRowidUnsure = true
		return describeError(err)
	}
	rowid, rowidErr := result.LastInsertId()
	changes, changesErr := result.RowsAffected()
	if c.isRowidUnsure = c.isRowidUnsure && !(strings.HasPrefix(text, "INSERT") && changes > 0); c.isRowidUnsure {
		return fmt.Sprint("changes ", changes, changesErr)
	}
	return fmt.Sprint("changes ", changes, changesErr, " rowid ", rowid, rowidErr)
}

func (c *client) describeRows(rows *sql.Rows, err error) string {
	var text string
	if err == nil {
		text, err = readRows(rows)
	}
	if err != nil {
		c.isRowidUnsure = true
		return describeError(err)
	}
	return text
}

func readRows(rows *sql.Rows) (text string, err error) {
	defer rows.Close()
	columns, err := rows.ColumnTypes()
	if err != nil {
		return "", err
	}
	values := make([]any, len(columns))
	for i, column := range columns {
		values[i] = new(any)
		nullable, knowsNullable := column.Nullable()
		_, hasLength := column.Length()
		_, _, hasSize := column.DecimalSize()
		text += fmt.Sprintln(column.Name(), column.DatabaseTypeName(), nullable, knowsNullable, hasLength, hasSize)
	}
	for rows.Next() {
		if err := rows.Scan(values...); err != nil {
			return "", err
		}
		for _, value := range values {
			text += fmt.Sprintf("%T %+q|", *value.(*any), fmt.Sprint(*value.(*any)))
		}
		text += "\n"
	}
	return text + fmt.Sprint(rows.NextResultSet()), rows.Err()
}

// openClients returns two clients of a database that has the tables of `schema`, and no rows.
func openClients(t *testing.T, driver, dsn string) (clients [2]*client) {
	open := func() *sql.DB {
		db, err := sql.Open(driver, dsn)
		if err != nil {
			t.Fatal(err)
		}
		return db
	}
	db := open()
	if _, err := db.Exec(schema); errors.Join(err, db.Close()) != nil {
		t.Fatal("cannot create the tables: ", err)
	}
	for i := range clients {
		c := &client{db: open()}
		t.Cleanup(func() {
			if c.tx != nil {
				c.tx.Rollback()
			}
			if c.conn != nil {
				c.conn.Close()
			}
			c.db.Close()
		})
		clients[i] = c
	}
	return clients
}

func TestProgramsSeeTheSameAsWithMattn(t *testing.T) {
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("LOCKSTEP_SEEDS"), "30"))
	if err != nil {
		t.Fatal(err)
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			options, steps := generate(uint64(seed))
			theirs := openClients(t, "sqlite3", filepath.Join(t.TempDir(), "db")+"?_journal_mode=WAL&_sync=0&"+options)
			ours := openClients(t, "lockstep", os.Getenv("LOCKSTEP_URLS")+"?timeout=90s&node_timeout=60s&"+options)
			for i, each := range steps {
				if wanted, got := each.run(theirs[each.client]), each.run(ours[each.client]); got != wanted {
					for _, earlier := range steps[:i+1] {
						t.Logf("client %d: %.200s", earlier.client, earlier.name)
					}
					t.Fatalf("with %s\nmattn:    %s\nLockstep: %s", options, wanted, got)
				}
			}
		})
	}
}
