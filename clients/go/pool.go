// What becomes of a transaction that is open when its connection returns to the pool.

package lockstep

import (
	"context"
	"runtime"
	"strings"
)

// IsValid is called whenever the connection returns to the pool. It keeps the connection, because
// the pool would drop it, with its PRAGMAs, without telling the program. The exception is a connection that
// has reported the loss of TEMP objects, and would refuse the next user's writes. It is dropped if its
// connector would create a lost object again, or if its sql.Conn is being closed.
//
// After db.Exec("BEGIN") the transaction stays open for the next calls, as with SQLite's drivers.
// It is rolled back if the call that began it has failed, or if its sql.Conn is being closed: the
// program has then given it up, and it would swallow the writes of the pool's next user.
//
// If the driver cannot tell these cases apart, it rolls back and fails the next statements. They
// then neither commit by themselves nor vanish in a transaction that the program has given up.
func (c *conn) IsValid() bool {
	if temp := &c.stream.temp; temp.hasLost() && len(temp.unreported) == 0 &&
		(temp.hasLostOfHook() && !c.inTransaction() || callingType() == "Conn") {
		return false
	}
	if !c.inTransaction() || c.tx.isPooled {
		return true
	}
	switch caller := callingType(); {
	case c.lastCallFailed, caller == "Conn":
		c.rollBack()
		c.tx.wasGivenUp = true
	case caller == "DB", caller == "Stmt", caller == "Rows", caller == "Row":
		c.tx.isPooled = true
	default:
		c.rollBack()
		c.tx.isPooled = true
		c.tx.failure = newError("SQLITE_ABORT", "a transaction that began in SQL was rolled back when its connection returned "+
			"to the pool; send ROLLBACK, and use a sql.Tx, or one sql.Conn from BEGIN to COMMIT")
	}
	return true
}

// callingType returns the type of database/sql whose method the program has called, or else "".
// Only the stack shows that: a driver gets the same calls for db.Exec as for db.Conn, conn.ExecContext
// and conn.Close. The result depends only on exported names, and ignores calls further out, such as
// that of a conn.Raw whose function uses the pool.
func callingType() (name string) {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for isInside, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		function, ok := strings.CutPrefix(frame.Function, "database/sql.")
		if isInside && !ok {
			return name
		}
		if isInside = ok; ok {
			name, _, _ = strings.Cut(strings.TrimPrefix(function, "(*"), ")")
		}
	}
	return ""
}

// isInConnector reports that database/sql is still waiting for the Connect method of a driver.Connector.
// A program wraps that method, or its driver's Open, to prepare each new connection.
func isInConnector() bool {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for isInConnect, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if isInConnect && strings.HasPrefix(frame.Function, "database/sql.") {
			return true
		}
		isInConnect = strings.HasSuffix(frame.Function, ".Connect")
	}
	return false
}

// ResetSession tells database/sql that it may keep a connection after a cancelled transaction.
func (c *conn) ResetSession(context.Context) error { return nil }
