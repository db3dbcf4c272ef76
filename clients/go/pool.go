// What becomes of a transaction that is open when its connection returns to the pool.

package lockstep

import (
	"context"
	"runtime"
	"strings"
)

// IsValid is called whenever the connection returns to the pool. It always keeps the connection,
// because the pool would drop it, with its PRAGMAs, without telling the program.
//
// After db.Exec("BEGIN") the transaction stays open for the next calls, as with SQLite's drivers.
// It is rolled back if the call that began it has failed, or if its sql.Conn is being closed: the
// program has then given it up, and it would swallow the writes of the pool's next user.
func (c *conn) IsValid() bool {
	if !c.inTransaction() || c.tx.isPooled {
		return true
	}
	if c.lastCallFailed || isCalledBySQLConn() {
		c.rollBack()
		c.tx.wasGivenUp = true
	} else {
		c.tx.isPooled = true
	}
	return true
}

// isCalledBySQLConn looks at the stack, because database/sql makes the same calls to a driver for
// db.Exec as for db.Conn, conn.ExecContext and conn.Close.
func isCalledBySQLConn() bool {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		if frame, more = frames.Next(); strings.HasPrefix(frame.Function, "database/sql.(*Conn).") {
			return true
		}
	}
	return false
}

// ResetSession tells database/sql that it may keep a connection after a cancelled transaction.
func (c *conn) ResetSession(context.Context) error { return nil }
