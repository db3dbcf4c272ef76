// The errors of the driver, and what their codes mean for a retry.

package lockstep

import (
	"errors"
	"fmt"
	"strings"

	"lockstep/internal/session"
)

// Use errors.Is to match an error of the driver with these.
var (
	// ErrRetryable matches a failure that had no effect, and that may not recur. Roll the
	// transaction back and run it again.
	ErrRetryable = errors.New("the transaction had no effect and can be run again")
	// ErrOutcomeUnknown matches a commit that may or may not take effect, because the context or
	// the timeout ended before the outcome was known. It never matches together with ErrRetryable.
	ErrOutcomeUnknown = errors.New("the outcome of the commit is unknown")
	// ErrChangesLost matches a position of the change feed that the cluster cannot continue from.
	ErrChangesLost = errors.New("the changes after this position are not available")

	ErrConstraint = errors.New("constraint failed")        // Any constraint, or a trigger's RAISE.
	ErrUnique     = errors.New("UNIQUE constraint failed") // A primary key too.
	ErrForeignKey = errors.New("FOREIGN KEY constraint failed")
	ErrNotNull    = errors.New("NOT NULL constraint failed")
	ErrCheck      = errors.New("CHECK constraint failed")
)

const (
	codeAborted      = "TRANSACTION_ABORTED"
	codeBatonReused  = "BATON_REUSED"
	codeBusy         = "SQLITE_BUSY"
	codeChangesLost  = "CHANGES_LOST"
	codeCommitted    = "ALREADY_COMMITTED"
	codeConflict     = "SQLITE_BUSY_SNAPSHOT"
	codeExpired      = "STREAM_EXPIRED"
	codeInvalid      = "INVALID_REQUEST"
	codeKeyReused    = "IDEMPOTENCY_KEY_REUSED"
	codePartly       = "PARTLY_EXECUTED"
	codeTimeout      = "TRANSACTION_TIMEOUT"
	codeTooLarge     = "REQUEST_TOO_LARGE"
	codeNoAccess     = "UNAUTHORIZED"
	codeUnavailable  = "UNAVAILABLE"
	codeUnknown      = "OUTCOME_UNKNOWN"
	codeWrongCluster = "WRONG_CLUSTER"
)

const (
	sqliteConstraint        = 19
	sqliteConstraintTrigger = 1811
)

// constraintKinds is keyed by SQLite's extended result code.
var constraintKinds = map[int64]error{
	275:  ErrCheck,
	787:  ErrForeignKey,
	1299: ErrNotNull,
	1555: ErrUnique, // A primary key.
	2067: ErrUnique,
	2579: ErrUnique, // A rowid.
}

// These are values of X-Lockstep-Reason. Any other means that an operator or a limit was the cause.
const (
	reasonFault      = "fault"
	reasonKeyExpired = "key-expired"
)

// inOwnTerms replaces the server's words for Hrana clients with those of database/sql.
var inOwnTerms = strings.NewReplacer(
	"one of its batons was used twice", "a response was lost",
	"the stream has expired, and nothing was committed with this Idempotency-Key", "the connection was lost before the commit",
	"the stream has expired", "the connection has expired", "the stream was", "the connection was", "the stream's", "the connection's",
	"TEMP objects and stored SQL", "TEMP objects",
)

// Error is a failure of a statement or of the cluster.
type Error struct {
	// Code is SQLite's primary result code, such as SQLITE_CONSTRAINT, or one of Lockstep's own,
	// such as TRANSACTION_ABORTED.
	Code string
	// Message is SQLite's own text if the statement failed in SQLite.
	Message string

	cause        error
	extendedCode int64  // SQLite's extended result code, which release 0.5.0 does not send.
	isUnsent     bool   // The request has not been executed by any node.
	isFinal      bool   // The request must not be sent again.
	isStreamLost bool   // The node has said that the stream was lost with its owner.
	reason       string // The response's X-Lockstep-Reason, which release 0.4.0 does not send.

	session *session.Tracker // That of the pool, if it has session reads.
}

func newError(code, format string, arguments ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, arguments...)}
}

func (e *Error) Error() string { return e.Message }

// Unwrap returns the error of the network or of the context, if there is one.
func (e *Error) Unwrap() error { return e.cause }

// Is matches the errors that this package declares.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrRetryable:
		return e.isRollback() || e.isOverload() || e.Code == codeExpired || (e.Code == codeWrongCluster && !e.isFinal)
	case ErrOutcomeUnknown:
		return e.Code == codeUnknown
	case ErrChangesLost:
		return e.Code == codeChangesLost
	case ErrConstraint:
		return e.Code == "SQLITE_CONSTRAINT"
	case ErrUnique, ErrForeignKey, ErrNotNull, ErrCheck:
		return e.Is(ErrConstraint) && e.isConstraintOfKind(target)
	}
	return false
}

func (e *Error) isConstraintOfKind(kind error) bool {
	switch e.extendedCode {
	case 0, sqliteConstraint: // Some virtual tables give only the primary code.
		return strings.HasPrefix(e.Message, kind.Error())
	case sqliteConstraintTrigger: // SQLite runs the action RESTRICT as a trigger.
		return kind == ErrForeignKey && e.Message == kind.Error()
	}
	return constraintKinds[e.extendedCode] == kind
}

// isRollback reports that the server has rolled the transaction back.
func (e *Error) isRollback() bool {
	return e.Code == codeConflict || e.Code == codeAborted || e.Code == codeTimeout
}

func (e *Error) isOverload() bool { return e.Code == codeBusy || e.Code == codeUnavailable }

// isUnanswered reports that no response has arrived.
func (e *Error) isUnanswered() bool {
	return e.cause != nil && (e.Code == codeUnknown || e.Code == codeUnavailable)
}

// isFault reports that the cause is the cluster, the network or another transaction, and not the
// request itself.
func (e *Error) isFault() bool {
	return e.Is(ErrRetryable) || e.Code == codeUnknown || e.Code == codeBatonReused
}

// isDeliberate reports a rollback for a limit or by an operator, which the driver must not undo by
// running the statement again.
func (e *Error) isDeliberate() bool {
	return e.Code == codeTimeout || (e.Code == codeAborted && e.isIntended())
}

// isIntended reports that an operator or a limit has ended the stream or its transaction.
func (e *Error) isIntended() bool {
	reason := e.reason
	if reason == "" {
		reason = reasonInMessage(e.Message)
	}
	return reason != "" && reason != reasonFault
}

// isLoss reports that a stream is gone, and that neither an operator nor a limit has ended it.
func (e *Error) isLoss() bool {
	isGone := e.isStreamLost || e.Code == codeExpired || e.Code == codeBatonReused
	return isGone && !e.isIntended()
}

// keepsBaton reports that the server refused the request before it looked at the stream.
func (e *Error) keepsBaton() bool {
	return e.Code == codeInvalid || e.Code == codeTooLarge || e.Code == codeNoAccess
}

// withoutEffect restates the failure of a request that cannot have committed. The server and the
// network do not always know that, and then report an unknown outcome.
func (e *Error) withoutEffect() *Error {
	if !e.isFault() {
		return e
	}
	e.Message = inOwnTerms.Replace(e.Message)
	if e.Code != codeUnknown && e.Code != codeBatonReused {
		return e
	}
	reason, _, _ := strings.Cut(e.Message, "; ")
	if e.Code == codeBatonReused {
		reason = "a response was lost"
	}
	restated := newError(codeAborted, "%s; the transaction had no effect, so run it again (%s)", reason, codeAborted)
	restated.cause = e.cause
	return restated
}

// ofUnansweredRead restates the failure of a statement that begins like a read, and may have run. It
// stays retryable, although a function that it calls could have written.
func (e *Error) ofUnansweredRead() *Error {
	reason, _, _ := strings.Cut(inOwnTerms.Replace(e.Message), "; ")
	if e.Code == codeWrongCluster {
		reason = e.Message
	}
	restated := e.withoutEffect()
	restated.Message = reason + "; the statement may have run, so run it again unless it calls a function that writes"
	return restated
}

// neverResponded explains an address that accepts connections, but has not spoken HTTP yet.
func neverResponded(last *Error) *Error {
	failure := newError(codeUnavailable, "%s; if this is a Raft port (4002 by default), use the node's HTTP port (4001 by default), "+
		"and otherwise check the TLS options", last.Message)
	failure.cause = last.cause
	return failure
}

// explainLargeResult adds the limit and the remedy if a result was too large. The node reports that
// in two ways, and SQLITE_TOOBIG is also the code for a single value that is too large.
func (e *Error) explainLargeResult() {
	if e.Code == "RESPONSE_TOO_LARGE" || (e.Code == "SQLITE_TOOBIG" && strings.HasPrefix(e.Message, "result too large")) {
		reason, _, _ := strings.Cut(e.Message, "; ")
		e.Message = reason + "; a result is limited to 64 MiB where the node cannot stream it, as after a transaction's first write " +
			"or after BEGIN EXCLUSIVE, which RunTransaction uses after six conflicts; read before the first write or outside " +
			"the transaction, or select fewer rows"
	}
}

// outcomeUnknown does not wrap a failure of the driver, which might match ErrRetryable.
func outcomeUnknown(last error) *Error {
	unknown := newError(codeUnknown, "the outcome of the commit is unknown, so check the data before you repeat it: %s",
		inOwnTerms.Replace(last.Error()))
	unknown.cause = last
	if failure, ok := last.(*Error); ok {
		unknown.cause = failure.cause
	}
	return unknown
}

// partlyExecuted does not wrap the failure, because a retry would repeat the statements that have committed.
func partlyExecuted(last error) *Error {
	return newError(codePartly, "earlier statements of this text have committed, so check the data before you repeat it: %v", last)
}
