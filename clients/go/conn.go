// A connection of database/sql. It groups statements into requests, and keeps the rest of a failed
// transaction from committing by itself.

package lockstep

import (
	"context"
	"database/sql/driver"
	"errors"
	"slices"

	"lockstep/internal/session"
	"lockstep/internal/undo"
)

// A request has at most this many statements and about this many bytes. The response of such a
// request is small enough to be stored with its key.
const (
	requestStatementsMax = 4096
	requestBytesMax      = 2 << 20
)

type conn struct {
	stream stream
	result result // As in SQLite, the last rowid and count of changed rows outlast other statements.
	tx     transaction

	lastCallFailed bool
	isPinging      bool
}

// transaction describes the open transaction, or else the last one.
type transaction struct {
	ctx            context.Context // Set if BeginTx began it.
	isLinearizable bool            // It has the level sql.LevelLinearizable.
	pending        string          // A BEGIN that will travel with the first statement.
	bySavepoint    bool            // SAVEPOINT began it, so a RELEASE may commit it.
	hasWritten     bool            // As the node has told. For release 0.3.0 it goes by the statements' first words.
	isReadOnly     bool            // The server refuses its writes.
	isPooled       bool            // It stays open while its connection is in the pool.
	wasGivenUp     bool            // IsValid has rolled it back, which the program's next statement may still ask for.
	undos          []func()        // To be called if it fails with ErrRetryable.
	failure        error           // Why it is gone. Every statement fails until the client ends it.
}

func (c *conn) inTransaction() bool {
	return c.stream.inTransaction || c.tx.pending != "" || c.tx.failure != nil
}

// run executes the statements in order, up to the first that fails.
func (c *conn) run(ctx context.Context, statements []statement, wantsRows bool) (last reply, err error) {
	var allChanges int64
	hasCommitted := false
	for len(statements) > 0 {
		count := requestLength(statements)
		if count, err = c.guardLostObjects(ctx, statements[:count]); err == nil {
			last, err = c.runRequest(ctx, statements[:count], wantsRows && count == len(statements))
		}
		if err != nil {
			if hasCommitted && errors.Is(err, ErrRetryable) {
				err = partlyExecuted(err)
			}
			return reply{}, err
		}
		hasCommitted = hasCommitted || (c.tx.hasWritten && !c.inTransaction() && statements[count-1].verb != verbRollback)
		allChanges += last.allChanges
		statements = statements[last.succeeded:]
	}
	last.allChanges = allChanges
	return last, nil
}

// settleObjects follows a transaction. Without its last TEMP object, a connection can fail over again.
func (c *conn) settleObjects() {
	if s := &c.stream; !s.inTransaction {
		s.temp.rollBack()
		s.mayHaveTemp = s.mayHaveTemp && s.temp.mayExist()
	}
}

// guardLostObjects returns how many of the statements may share a request. After a loss that the
// program has yet to be told of, the request fails for that reason.
func (c *conn) guardLostObjects(ctx context.Context, statements []statement) (count int, err error) {
	c.settleObjects()
	temp, first := &c.stream.temp, &statements[0]
	if !temp.hasLost() || len(temp.unreported) > 0 || c.tx.failure != nil {
		return len(statements), nil
	}
	for count = 1; count < len(statements) && first.countsRows && statements[count].sql == first.sql; {
		count++
	}
	return count, temp.guard(first, func(name string) (bool, error) {
		query := statement{sql: "SELECT 1 FROM main.sqlite_master WHERE type <> 'trigger' AND name = ? COLLATE NOCASE",
			verb: verbRead, args: []driver.NamedValue{{Value: name}}}
		found, err := c.runRequest(ctx, []statement{query}, true)
		return len(found.last.cells) > 0, err
	})
}

// requestLength returns how many statements go into the next request. Only its first statement can
// open a transaction and only its last can end one, so it is known whether it may commit, and it
// never commits and leaves another transaction open.
func requestLength(statements []statement) int {
	size := 0
	for i := 1; i < len(statements); i++ {
		size += statements[i-1].encodedSize()
		if statements[i-1].verb.mayEnd() || statements[i].verb.mayOpen() || i == requestStatementsMax ||
			size+statements[i].encodedSize() > requestBytesMax {
			return i
		}
	}
	return len(statements)
}

func (c *conn) runRequest(ctx context.Context, statements []statement, wantsRows bool) (reply, error) {
	first, last := statements[0].verb, statements[len(statements)-1].verb
	if failure := c.tx.failure; failure != nil {
		if first == verbRollback || first == verbCommit {
			c.rollBack()
		}
		if first == verbRollback {
			return reply{succeeded: 1}, nil
		}
		return reply{}, failure
	}
	if c.tx.wasGivenUp && first == verbRollback {
		c.tx.wasGivenUp = false
		return reply{succeeded: 1}, nil
	}
	wasOpen, added := c.inTransaction(), 0
	if c.tx.pending != "" {
		statements, added = append([]statement{{sql: c.tx.pending, verb: verbBegin, isDeferred: !c.tx.isReadOnly}}, statements...), 1
	}
	if !wasOpen {
		c.tx = transaction{ctx: c.tx.ctx, bySavepoint: first == verbSavepoint}
	}
	c.settleObjects()
	if first == verbCommit && c.stream.inTransaction && !c.tx.hasWritten && !c.stream.mayHaveTemp {
		return c.commitReads(ctx, statements)
	}
	if !wasOpen && statements[0].canConflict() && claimLock() {
		statements = beginningExclusively(statements)
	}
	writes := false
	for i := added; i < len(statements); i++ {
		writes = writes || statements[i].verb != verbRead
	}
	isInside := wasOpen || first.mayOpen()
	mayCommit := (writes && !isInside) || last == verbCommit || (last == verbRelease && c.tx.bySavepoint)

	r := request{statements: statements, wantsRows: wantsRows, mayCommit: mayCommit}
	if c.stream.cluster.session != nil {
		r.isLinearizable, r.floors = c.tx.isLinearizable || c.isPinging, session.Floors(ctx)
		if c.tx.ctx != nil {
			r.floors = append(r.floors, session.Floors(c.tx.ctx)...)
		}
	}
	answer, err := c.stream.send(ctx, r)
	// The request of a stored response has written.
	c.tx.hasWritten = c.tx.hasWritten || (writes && !answer.tellsWriter) || (err == nil && (c.stream.usedWriter || answer.isStored))
	for i := range answer.succeeded {
		c.stream.remember(&statements[i], isInside)
		c.tx.pending = ""
	}
	if !c.stream.inTransaction && (!isInside || (err == nil && answer.err == nil && last != verbRollback)) {
		c.stream.temp.commit()
	} else if failure, ok := err.(*Error); ok && mayCommit && (failure.Code == codeUnknown || failure.Code == codeCommitted) {
		c.stream.temp.keepBoth()
	}
	c.stream.lostCounters &^= answer.setCounters()
	c.stream.hasChangedRows = c.stream.hasChangedRows || slices.ContainsFunc(statements, func(s statement) bool { return s.countsRows })
	if answer.hasRowid {
		c.result.rowid = answer.rowid
	}
	if answer.hasChanges {
		c.result.changes = answer.changes
	}
	if err == nil && answer.err == nil {
		if each := undo.From(ctx); each != nil && c.inTransaction() {
			c.tx.undos = append(c.tx.undos, each)
		}
		answer.succeeded -= added
		return answer, nil
	}
	if err == nil {
		err = answer.err
	}
	if failure, ok := err.(*Error); ok {
		failure.session = c.stream.cluster.session
	}
	if wasOpen {
		c.noteFailure(err, answer.err != nil, first)
	}
	err = explainRefusal(err, statements)
	if first == verbRollback && wasOpen && !c.inTransaction() {
		return reply{succeeded: 1}, nil
	}
	return reply{}, err
}

// commitReads ends a transaction that has not used the writer. Its reads are from one snapshot and
// valid without a commit, so no fault fails it. A stream with TEMP objects has no snapshot.
func (c *conn) commitReads(ctx context.Context, commit []statement) (reply, error) {
	answer, err := c.stream.send(ctx, request{statements: commit, isOneShot: true})
	if err == nil && answer.err != nil {
		err = answer.err
	}
	if failure, ok := errors.AsType[*Error](err); err != nil && !(ok && failure.isFault()) {
		return reply{}, err
	}
	c.rollBack()
	return reply{succeeded: 1}, nil
}

// noteFailure decides whether an error has ended the transaction.
func (c *conn) noteFailure(err error, isOfStatement bool, first verb) {
	failure, ok := errors.AsType[*Error](err)
	isFault := ok && failure.isFault()
	if errors.Is(err, ErrRetryable) {
		for _, each := range slices.Backward(c.tx.undos) {
			each()
		}
		c.tx.undos = nil
	}
	switch {
	case isFault && (first == verbCommit || first == verbRollback):
		c.rollBack()
	case isFault:
		c.tx.failure = err
	case c.inTransaction(), first == verbCommit, first == verbRollback:
	case isOfStatement && c.tx.ctx == nil:
		// The client manages the transaction in SQL, and ON CONFLICT ROLLBACK is its own doing.
	default:
		c.tx.failure = &Error{Code: "SQLITE_ABORT", cause: err,
			Message: "the transaction was rolled back after an earlier error: " + err.Error()}
	}
}

// rollBack cannot fail: a transaction that the request does not reach can never commit.
func (c *conn) rollBack() {
	c.tx = transaction{ctx: c.tx.ctx}
	if c.stream.inTransaction {
		c.stream.send(context.Background(), request{statements: []statement{{sql: "ROLLBACK"}}, isOneShot: true})
	}
	if c.stream.inTransaction {
		c.stream.abandon(true)
	}
}

func (c *conn) runText(ctx context.Context, text string, args []driver.NamedValue, wantsRows bool) (_ reply, err error) {
	defer func() { c.lastCallFailed = err != nil }()
	statements, err := splitStatements(text)
	if err != nil {
		return reply{}, err
	}
	if len(args) == 1 && !wantsRows {
		if many, ok := args[0].Value.(bulkRows); ok {
			return reply{succeeded: len(many)}, c.runMany(ctx, statements, many)
		}
	}
	if err := bind(statements, args); err != nil {
		return reply{}, err
	}
	return c.run(ctx, statements, wantsRows)
}

func (c *conn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	answer, err := c.runText(ctx, text, args, false)
	if err != nil {
		return nil, err
	}
	if answer.succeeded == 0 { // The text has no statement.
		return result{}, nil
	}
	return c.result, nil
}

// QueryContext runs all statements of the text, and returns the rows of the last.
func (c *conn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	answer, err := c.runText(ctx, text, args, true)
	if err != nil {
		return nil, err
	}
	return &rows{table: answer.last, location: c.stream.cluster.config.Location}, nil
}

// CheckNamedValue spares the most common types the reflection of the default converter.
func (c *conn) CheckNamedValue(arg *driver.NamedValue) error {
	switch value := arg.Value.(type) {
	case int:
		arg.Value = int64(value)
	case int64, string, bulkRows:
	default:
		return driver.ErrSkip
	}
	return nil
}

// Ping checks that the node can serve a linearizable read.
func (c *conn) Ping(ctx context.Context) error {
	c.isPinging = true
	defer func() { c.isPinging = false }()
	_, err := c.runText(ctx, "SELECT 1", nil, false)
	return err
}

func (c *conn) Close() error {
	c.stream.close()
	return nil
}

// Prepare sends no request, so an error in the SQL text shows when the statement runs.
func (c *conn) Prepare(text string) (driver.Stmt, error) { return prepared{c, text}, nil }

type prepared struct {
	conn *conn
	text string
}

func (prepared) Close() error  { return nil }
func (prepared) NumInput() int { return -1 }

func (p prepared) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return p.conn.ExecContext(ctx, p.text, args)
}

func (p prepared) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return p.conn.QueryContext(ctx, p.text, args)
}

func (p prepared) Exec(values []driver.Value) (driver.Result, error) {
	return p.ExecContext(context.Background(), numbered(values))
}

func (p prepared) Query(values []driver.Value) (driver.Rows, error) {
	return p.QueryContext(context.Background(), numbered(values))
}

func numbered(values []driver.Value) []driver.NamedValue {
	args := make([]driver.NamedValue, len(values))
	for i, value := range values {
		args[i] = driver.NamedValue{Ordinal: i + 1, Value: value}
	}
	return args
}

type result struct{ rowid, changes int64 }

func (r result) LastInsertId() (int64, error) { return r.rowid, nil }
func (r result) RowsAffected() (int64, error) { return r.changes, nil }
