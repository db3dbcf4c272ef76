// FOR UPDATE. SQLite has no such clause, and no lock but that of the single writer.

package lockstepgorm

import (
	"strings"

	"gorm.io/gorm"
	"gorm.io/gorm/clause"
)

// buildLock omits the clause.
func buildLock(c clause.Clause, out clause.Builder) {
	if _, isLock := c.Expression.(clause.Locking); !isLock {
		c.Build(out)
	}
}

// takeWriter runs before a query. A query with NOWAIT or SKIP LOCKED must not wait, so it takes no lock.
func takeWriter(db *gorm.DB) {
	lock, isLock := db.Statement.Clauses["FOR"].Expression.(clause.Locking)
	if !isLock || lock.Options != "" || !strings.HasSuffix(strings.ToUpper(lock.Strength), clause.LockingStrengthUpdate) ||
		db.Error != nil || db.DryRun || !inTransaction(db) {
		return
	}
	// A savepoint takes the writer until the transaction ends. If it fails, either the transaction
	// may not write and needs no lock, or it is over and the query reports why. Setting db.Error
	// here would make Row return nil.
	db.Statement.ConnPool.ExecContext(db.Statement.Context, "SAVEPOINT lockstep_lock; RELEASE lockstep_lock")
}
