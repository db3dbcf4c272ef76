// How the migrator runs its SQL, and how it makes a change of the schema atomic.

package lockstepgorm

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"

	"gorm.io/gorm"
	"gorm.io/gorm/clause"

	"lockstep/internal/sqltext"
)

// execute runs statements in one request. GORM does not look for placeholders in them.
func execute(db *gorm.DB, statements ...string) error {
	var script []string
	for _, text := range statements {
		// The stored text of an index may end with a comment, which would hide the next statement.
		script = append(script, span(text, sqltext.Tokens(text)))
	}
	if len(script) == 0 {
		return nil
	}
	return db.Session(&gorm.Session{NewDB: true}).Exec("?", clause.Expr{SQL: strings.Join(script, ";\n")}).Error
}

// query returns all rows as text, with NULL as "". It reads in a dry run too.
func query(db *gorm.DB, text string, args ...any) (result [][]string, err error) {
	rows, err := db.Statement.ConnPool.QueryContext(db.Statement.Context, text, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values, targets := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return nil, err
		}
		row := make([]string, len(values))
		for i, value := range values {
			row[i] = value.String
		}
		result = append(result, row)
	}
	return result, rows.Err()
}

// queryColumn returns the first column.
func queryColumn(db *gorm.DB, text string, args ...any) (column []string, err error) {
	rows, err := query(db, text, args...)
	for _, row := range rows {
		column = append(column, row[0])
	}
	return column, err
}

func exists(db *gorm.DB, text string, args ...any) (bool, error) {
	rows, err := query(db, text+" LIMIT 1", args...)
	return len(rows) > 0, err
}

func isOn(db *gorm.DB, pragma string) (bool, error) {
	values, err := queryColumn(db, "PRAGMA "+pragma)
	return len(values) == 1 && values[0] == "1", err
}

// suspendedKeys marks the context of a change for which the migrator has turned foreign keys off.
type suspendedKeys struct{}

// atomically runs a change in a savepoint of the caller's transaction, or else in a transaction
// that is repeated after a fault. In the second case it turns foreign keys off if it can, which
// makes a rebuild cheaper. No change relies on that: each asks the connection. A change should take
// few requests, because a fault at any of them can make it start again.
func (m Migrator) atomically(change func(Migrator) error) error {
	run := func(db *gorm.DB) error {
		inner := m
		inner.DB = db
		return change(inner)
	}
	switch {
	case m.DB.Error != nil:
		return m.DB.Error
	case m.DB.DryRun:
		return change(m)
	case inTransaction(m.DB):
		return inSavepoint(m.DB, func() error { return change(m) })
	}
	pool := m.DB.Statement.ConnPool
	if prepared, ok := pool.(*gorm.PreparedStmtDB); ok {
		pool = prepared.ConnPool
	}
	switch pool := pool.(type) {
	case *sql.Conn:
		return withoutForeignKeys(m.DB, pool, run)
	case *sql.DB:
		conn, err := pool.Conn(m.DB.Statement.Context)
		if err != nil {
			return err
		}
		defer conn.Close()
		return withoutForeignKeys(m.DB, conn, run)
	}
	return RunTransaction(m.DB, run)
}

func inSavepoint(db *gorm.DB, change func() error) (err error) {
	if err := execute(db, "SAVEPOINT lockstep_migration"); err != nil {
		return err
	}
	isDone := false
	defer func() {
		// The transaction may outlive the context of this call, and must not keep half a change.
		lasting := db.WithContext(context.WithoutCancel(db.Statement.Context))
		if !isDone {
			if undoErr := execute(lasting, "ROLLBACK TO lockstep_migration"); undoErr != nil {
				err = errors.Join(err, undoErr)
				return
			}
		}
		if releaseErr := execute(lasting, "RELEASE lockstep_migration"); err == nil {
			err = releaseErr
		}
	}()
	err = change()
	isDone = err == nil
	return err
}

func withoutForeignKeys(db *gorm.DB, conn *sql.Conn, change func(*gorm.DB) error) error {
	ctx := db.Statement.Context
	db = db.WithContext(ctx)
	db.Statement.ConnPool = conn
	isEnforced, err := isOn(db, "foreign_keys")
	if err != nil {
		return err
	}
	if isEnforced {
		defer func() {
			if _, err := conn.ExecContext(context.WithoutCancel(ctx), "PRAGMA foreign_keys=ON"); err != nil {
				conn.Raw(func(any) error { return driver.ErrBadConn }) // The pool discards it.
			}
		}()
		if _, err := conn.ExecContext(ctx, "PRAGMA foreign_keys=OFF"); err != nil {
			return err
		}
		db = db.WithContext(context.WithValue(ctx, suspendedKeys{}, true))
	}
	return RunTransaction(db, change)
}

// withDeferredKeys postpones the checks of foreign keys. Ending that makes SQLite forget the
// violations that it has counted, so the change has to check the keys itself. If the transaction
// may have violations of its own, the checks stay deferred until it commits.
func withDeferredKeys(db *gorm.DB, change func() error) error {
	wasDeferred, err := isOn(db, "defer_foreign_keys")
	if err != nil {
		return err
	}
	hasDeferredKeys, err := exists(db, "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND sql LIKE '%INITIALLY%DEFERRED%'")
	if err != nil {
		return err
	}
	if err := execute(db, "PRAGMA defer_foreign_keys=ON"); err != nil {
		return err
	}
	err = change()
	if !wasDeferred && !hasDeferredKeys {
		lasting := db.WithContext(context.WithoutCancel(db.Statement.Context))
		if resetErr := execute(lasting, "PRAGMA defer_foreign_keys=OFF"); err == nil {
			err = resetErr
		}
	}
	return err
}
