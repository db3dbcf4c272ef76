// The SQL functions that report on a connection's earlier statements. A new stream starts with 0 for
// each, so after a stream has been replaced, their use fails until a statement has set them again.

package lockstep

import "lockstep/internal/sqltext"

// counters is a set of these functions. Bit i stands for counterNames[i].
type counters uint8

const (
	counterRowid counters = 1 << iota
	counterChanges
	counterTotal
	allCounters = counterRowid | counterChanges | counterTotal
)

var counterNames = [...]string{"last_insert_rowid", "changes", "total_changes"}

func counterNamed(token sqltext.Token) counters {
	for i, name := range counterNames {
		if sqltext.SameName(token.Name(), name) {
			return 1 << i
		}
	}
	return 0
}

// inheritedCounters returns those that the statements use before they have set them.
func inheritedCounters(statements []statement) (inherited counters) {
	var set counters
	for i := range statements {
		s := &statements[i]
		inherited |= s.usesCounters &^ set
		if s.countsRows {
			set |= counterChanges
		}
		if s.inserts {
			set |= counterRowid
		}
	}
	return inherited
}

// setCounters returns those that the reply shows to have a value from its stream.
func (r *reply) setCounters() (set counters) {
	if r.hasRowid && r.rowid != 0 {
		set |= counterRowid
	}
	if r.hasChanges {
		set |= counterChanges
	}
	return set
}

// checkCounters fails if a request needs a value that was lost with an earlier stream.
func (s *stream) checkCounters(needed counters) *Error {
	for i, name := range counterNames {
		if needed&s.lostCounters&(1<<i) != 0 {
			failure := newError(codeInvalid, "the value of %s() was lost when the connection was restored after a failure, so "+
				"the statement was not run; use LastInsertId, RowsAffected or RETURNING", name)
			failure.isUnsent = true
			return failure
		}
	}
	return nil
}
