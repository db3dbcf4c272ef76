// Transactions of database/sql, and running them again after a conflict or a fault.

package lockstep

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"
)

const retryLimit = time.Minute

// BeginTx accepts every isolation level, because all transactions are strictly serializable.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	if level := sql.IsolationLevel(options.Isolation); level < sql.LevelDefault || level > sql.LevelLinearizable {
		return nil, newError(codeInvalid, "the isolation level %d is unknown; use the default", options.Isolation)
	}
	if c.inTransaction() {
		return nil, newError("SQLITE_ERROR", "cannot start a transaction within a transaction")
	}
	switch lock := c.stream.cluster.config.TxLock; {
	case options.ReadOnly:
		c.tx = transaction{pending: "BEGIN TRANSACTION READONLY", isReadOnly: true}
	case lock == "deferred":
		c.tx = transaction{pending: "BEGIN"}
	default: // The caller may rely on having the lock when this function returns.
		if _, err := c.run(ctx, []statement{{sql: "BEGIN " + lock, verb: verbBegin}}, false); err != nil {
			return nil, err
		}
	}
	c.tx.ctx = ctx
	return txHandle{c}, nil
}

func (c *conn) Begin() (driver.Tx, error) { return c.BeginTx(context.Background(), driver.TxOptions{}) }

type txHandle struct{ conn *conn }

// Commit always ends the transaction, as database/sql assumes. SQLite would leave it open after a
// deferred constraint has failed.
func (t txHandle) Commit() error {
	c := t.conn
	defer t.Rollback()
	// Reads from a snapshot are valid without a commit. A stream with TEMP objects has no snapshot.
	if c.tx.failure != nil || c.tx.pending != "" || (c.tx.isReadOnly && !c.stream.mayHaveTemp) {
		return c.tx.failure
	}
	_, err := c.runRequest(c.tx.ctx, []statement{{sql: "COMMIT", verb: verbCommit}}, false)
	return err
}

func (t txHandle) Rollback() (err error) {
	if !t.conn.inTransaction() { // The program has ended it in SQL, and may have committed it.
		err = newError("SQLITE_ERROR", "cannot rollback - no transaction is active")
	}
	t.conn.rollBack()
	t.conn.tx.ctx = nil
	return err
}

// Beginner is a *sql.DB or a *sql.Conn.
type Beginner interface {
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

// RunTransaction calls work in a transaction and commits it. If work returns an error or panics,
// the transaction is rolled back. After a conflict or a fault it is run again, as by [Retry], so
// work should have no effect outside the transaction. The options may be nil.
func RunTransaction(ctx context.Context, db Beginner, options *sql.TxOptions, work func(*sql.Tx) error) error {
	return Retry(ctx, func() error {
		tx, err := db.BeginTx(ctx, options)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := work(tx); err != nil {
			return err
		}
		return tx.Commit()
	})
}

// Retry calls transaction again, with exponential backoff, while its error matches [ErrRetryable].
// It returns the last error when the context ends, or one minute after the first failure. Use it
// with a library that begins and commits transactions itself.
func Retry(ctx context.Context, transaction func() error) error {
	var pauses backoff
	for {
		err := transaction()
		if !errors.Is(err, ErrRetryable) || errors.Is(err, ErrOutcomeUnknown) {
			return err
		}
		if pauses.wait(ctx, retryLimit) {
			continue
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%w; the last attempt failed: %w", ctx.Err(), err)
		}
		return err
	}
}
