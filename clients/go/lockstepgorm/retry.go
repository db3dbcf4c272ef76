// Runs a transaction again. SQLite gives the keys of a failed attempt to the next rows that are
// inserted, so an object that kept its key would overwrite another user's row when it is saved.

package lockstepgorm

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"sync"

	"gorm.io/gorm"

	"lockstep"
	"lockstep/internal/undo"
)

// journals maps the gorm.ConnPool of each running attempt of RunTransaction to its *journal.
var journals sync.Map

// RunTransaction is db.Transaction, run again after a conflict or a fault as by [lockstep.RetryTx].
// Inside another transaction it runs once, because only the outermost one can be repeated.
//
// The objects that a failed attempt has inserted lose the keys and other values that the database
// generated for them, unless the error is [lockstep.ErrOutcomeUnknown].
func RunTransaction(db *gorm.DB, work func(*gorm.DB) error, options ...*sql.TxOptions) error {
	if inTransaction(db) {
		return db.Transaction(work, options...)
	}
	var first *sql.TxOptions
	if len(options) > 0 {
		first = options[0]
	}
	var inserts journal
	return lockstep.RetryTx(db.Statement.Context, first, func(options *sql.TxOptions) error {
		mayHaveCommitted := false
		defer func() { inserts.endAttempt(mayHaveCommitted) }()
		err := db.Transaction(func(tx *gorm.DB) error {
			if pool := tx.Statement.ConnPool; isPointer(pool) {
				journals.Store(pool, &inserts)
				defer journals.Delete(pool)
			}
			return work(tx)
		}, options)
		mayHaveCommitted = err == nil || errors.Is(err, lockstep.ErrOutcomeUnknown)
		return err
	})
}

// isPointer keeps a pool that cannot be the key of a map out of `journals`.
func isPointer(pool gorm.ConnPool) bool { return reflect.ValueOf(pool).Kind() == reflect.Pointer }

// journalOf returns nil outside RunTransaction.
func journalOf(db *gorm.DB) *journal {
	if !isPointer(db.Statement.ConnPool) {
		return nil
	}
	found, _ := journals.Load(db.Statement.ConnPool)
	inserts, _ := found.(*journal)
	return inserts
}

func inTransaction(db *gorm.DB) bool {
	_, ok := db.Statement.ConnPool.(gorm.TxCommitter)
	return ok
}

// trackInserts wraps GORM's callback that sends an INSERT. The driver undoes the insertion when the
// transaction fails with ErrRetryable, which also covers a program's own retry loop.
func trackInserts(create func(*gorm.DB)) func(*gorm.DB) {
	return func(db *gorm.DB) {
		statement := db.Statement
		if db.Error != nil || db.DryRun || !inTransaction(db) {
			create(db)
			return
		}
		inserted := &insertion{schema: statement.Schema}
		inserted.add(statement.Context, statement.ReflectValue)
		if inserts := journalOf(db); inserts != nil {
			db.AddError(inserts.add(inserted))
			defer inserts.clear(inserted, true)
		}
		defer func(own context.Context) { statement.Context = own }(statement.Context)
		statement.Context = undo.With(statement.Context, inserted.undo)
		create(db)
	}
}

// trackReads runs after a query. Another user may have inserted an equal row with a lost key.
func trackReads(db *gorm.DB) {
	if inserts := journalOf(db); inserts != nil && inserts.lost != nil && db.RowsAffected > 0 {
		read := &insertion{schema: db.Statement.Schema}
		read.add(db.Statement.Context, db.Statement.ReflectValue)
		inserts.clear(read, false)
	}
}
