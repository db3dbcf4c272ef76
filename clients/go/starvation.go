// Makes a transaction that keeps conflicting begin with BEGIN EXCLUSIVE, so that it cannot starve.

package lockstep

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	// Locking sooner would cost concurrent mode most of its throughput.
	conflictsBeforeLock = 6
	// A request that is a whole transaction never waits for its client, so its lock costs others little.
	conflictsBeforeLockingRequest = 2
)

// lockRequests has the goroutines whose next transaction is to take the lock. The function that
// [Retry] calls takes no argument, and database/sql calls the driver on the caller's goroutine, so
// nothing else links the two.
var lockRequests struct {
	count      atomic.Int64
	goroutines sync.Map
}

// withLock calls transaction, in which the first call of claimLock returns true.
func withLock(transaction func() error) error {
	id := goroutineID()
	lockRequests.goroutines.Store(id, nil)
	lockRequests.count.Add(1)
	defer lockRequests.count.Add(-1)
	defer lockRequests.goroutines.Delete(id)
	return transaction()
}

// claimLock is true only once, because a second transaction of the goroutine would wait for the first.
func claimLock() bool {
	if lockRequests.count.Load() == 0 {
		return false
	}
	_, isRequested := lockRequests.goroutines.LoadAndDelete(goroutineID())
	return isRequested
}

// goroutineID reads the first line of a stack trace, such as "goroutine 7 [running]:".
func goroutineID() string {
	var trace [64]byte
	id, _, _ := strings.Cut(strings.TrimPrefix(string(trace[:runtime.Stack(trace[:], false)]), "goroutine "), " ")
	return id
}

// canConflict reports a BEGIN that is neither exclusive nor read-only.
func (s *statement) canConflict() bool {
	return s.verb == verbBegin && !s.isExclusive && !strings.Contains(strings.ToLower(s.sql), "readonly")
}

func beginningExclusively(statements []statement) []statement {
	return slices.Concat([]statement{beginStatement("exclusive")}, statements[1:])
}

// lockIfStarving changes a request that is about to be sent again after a conflict.
func (s *stream) lockIfStarving(ctx context.Context, d *delivery) {
	limit := conflictsBeforeLock
	if d.mayCommit {
		limit = conflictsBeforeLockingRequest
	}
	if d.conflicts++; d.conflicts < limit || d.isRepeat || !d.mayOpen() || !d.statements[0].canConflict() {
		return
	}
	// A key belongs to one text, so the old text must have lost its chance to commit.
	if d.mayHaveCommitted && s.useUpKey(ctx, d.key) != nil {
		return
	}
	d.forgetKey()
	d.statements = beginningExclusively(d.statements)
	d.body = appendRequests(nil, d.statements, d.wantsRows)
}
