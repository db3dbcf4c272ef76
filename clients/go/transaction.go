// Transactions of database/sql.

package lockstep

import (
	"context"
	"database/sql"
	"database/sql/driver"
)

// LevelExclusive, as the Isolation of sql.TxOptions, begins a transaction with BEGIN EXCLUSIVE. It
// then holds the writer from the start, also in concurrent mode.
const LevelExclusive sql.IsolationLevel = 1 << 16

// BeginTx accepts every isolation level, because all transactions are serializable. In a pool with
// session reads, sql.LevelLinearizable makes the transaction read linearizably.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	lock := c.stream.cluster.config.TxLock
	if level := sql.IsolationLevel(options.Isolation); level == LevelExclusive {
		lock = "exclusive"
	} else if level < sql.LevelDefault || level > sql.LevelLinearizable {
		return nil, newError(codeInvalid, "the isolation level %d is unknown; use the default", options.Isolation)
	}
	if c.inTransaction() {
		return nil, newError("SQLITE_ERROR", "cannot start a transaction within a transaction")
	}
	if !options.ReadOnly && claimLock() {
		lock = "exclusive"
	}
	switch {
	case options.ReadOnly:
		c.tx = transaction{pending: "BEGIN TRANSACTION READONLY", isReadOnly: true}
	case lock == "deferred":
		c.tx = transaction{pending: "BEGIN"}
	default: // The caller may rely on having the lock when this function returns.
		if _, err := c.run(ctx, []statement{beginStatement(lock)}, false); err != nil {
			return nil, err
		}
	}
	c.tx.ctx, c.tx.isLinearizable = ctx, sql.IsolationLevel(options.Isolation) == sql.LevelLinearizable
	return txHandle{c}, nil
}

func beginStatement(lock string) statement {
	return statement{sql: "BEGIN " + lock, verb: verbBegin, isExclusive: lock == "exclusive"}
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
