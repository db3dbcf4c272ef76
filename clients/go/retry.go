// Runs a transaction again after a conflict or a fault.

package lockstep

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"lockstep/internal/session"
)

const retryLimit = time.Minute

// Beginner is a *sql.DB or a *sql.Conn.
type Beginner interface {
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

// RunTransaction calls work in a transaction and commits it. If work returns an error or panics,
// the transaction is rolled back. After a conflict or a fault it is run again, as by [RetryTx], so
// work should have no effect outside the transaction. The options may be nil.
func RunTransaction(ctx context.Context, db Beginner, options *sql.TxOptions, work func(*sql.Tx) error) error {
	return RetryTx(ctx, options, func(options *sql.TxOptions) error {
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

// RetryTx is [Retry] for a function that passes the options which it receives to BeginTx. They are
// the given ones at first. After six conflicts they begin the transaction with BEGIN EXCLUSIVE. In a
// pool with session reads, a repeat has at least the level sql.LevelLinearizable.
func RetryTx(ctx context.Context, options *sql.TxOptions, transaction func(*sql.TxOptions) error) error {
	conflicts := 0
	readLinearizably := func(*session.Tracker) {
		if options == nil || options.Isolation != LevelExclusive {
			options = &sql.TxOptions{Isolation: sql.LevelLinearizable, ReadOnly: options != nil && options.ReadOnly}
		}
	}
	return retry(ctx, readLinearizably, func() error {
		if conflicts == conflictsBeforeLock && (options == nil || !options.ReadOnly) {
			options = &sql.TxOptions{Isolation: LevelExclusive}
		}
		err := transaction(options)
		if err != nil && isConflict(err) {
			conflicts++
		}
		return err
	})
}

func isConflict(err error) bool {
	failure, ok := errors.AsType[*Error](err)
	return ok && failure.Code == codeConflict
}

// Retry calls transaction again, with exponential backoff, while its error matches [ErrRetryable].
// It returns the last error when the context ends, or one minute after the first failure. Use it
// with a library that begins and commits transactions itself, and [RetryTx] if that takes options.
//
// After six conflicts, the first transaction that the function begins on the calling goroutine uses
// BEGIN EXCLUSIVE, unless it is read-only.
//
// With session reads it cannot tell the repeat from other requests, so the pool's next read is linearizable.
func Retry(ctx context.Context, transaction func() error) error {
	conflicts := 0
	return retry(ctx, (*session.Tracker).Forget, func() (err error) {
		if conflicts < conflictsBeforeLock {
			err = transaction()
		} else {
			err = withLock(transaction)
		}
		if isConflict(err) {
			conflicts++
		}
		return err
	})
}

// retry calls readLinearizably before each repeat in a pool with session reads.
func retry(ctx context.Context, readLinearizably func(*session.Tracker), transaction func() error) error {
	var pauses backoff
	for {
		err := transaction()
		if !errors.Is(err, ErrRetryable) || errors.Is(err, ErrOutcomeUnknown) {
			return err
		}
		if pauses.wait(ctx, retryLimit) {
			if failure, ok := errors.AsType[*Error](err); ok && failure.session != nil {
				readLinearizably(failure.session)
			}
			continue
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%w; the last attempt failed: %w", ctx.Err(), err)
		}
		return err
	}
}
