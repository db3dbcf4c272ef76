// Real nodes are killed and frozen while clients commit and a consumer follows the change feed.

package drivertests

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep"
)

// writeOnce makes the row `id`, in a transaction or by itself. The table has no key that would hide
// a second execution.
func writeOnce(db *sql.DB, id int64) error {
	if id%2 == 0 {
		return errorOf(db.Exec("INSERT INTO ledger VALUES(?); UPDATE ledger_total SET n = n + 1", id))
	}
	return lockstep.RunTransaction(ctx, db, nil, func(tx *sql.Tx) error {
		if _, err := tx.Exec("INSERT INTO ledger VALUES(?)", id); err != nil {
			return err
		}
		var total, enforced int
		if err := tx.QueryRow("SELECT n, foreign_keys FROM ledger_total, pragma_foreign_keys").Scan(&total, &enforced); err != nil {
			return err
		}
		if enforced != 1 {
			return errors.New("the connection has lost its PRAGMA")
		}
		return errorOf(tx.Exec("UPDATE ledger_total SET n = ?", total+1))
	})
}

func TestFailoversLoseAndDoubleNothing(t *testing.T) {
	db := open(t, "foreign_keys=on", "node_timeout=1s")
	db.SetMaxIdleConns(8)
	run(t, db, "CREATE TABLE ledger(id); CREATE TABLE ledger_total(n); INSERT INTO ledger_total VALUES(0)")
	running, stop := context.WithCancel(ctx)
	following, stopFollowing := context.WithCancel(ctx)
	var writers, consumer sync.WaitGroup
	defer func() { stop(); stopFollowing(); writers.Wait(); consumer.Wait() }()

	var fed []string
	var lines, events, ids atomic.Int64
	consumer.Go(func() {
		err := lockstep.FollowChanges(following, db, lockstep.FeedOptions{Tables: []string{"ledger"}}, func(commit lockstep.Commit) error {
			for _, event := range commit.Events {
				if event.Op != "SCHEMA" { // A node that lags begins the feed before CREATE TABLE.
					fed = append(fed, fmt.Sprint(event.After["id"]))
					events.Add(1)
				}
			}
			lines.Add(1)
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Error("the feed ended:", err)
		}
	})
	waitUntil(t, "the start of the feed", func() bool { return lines.Load() > 0 })

	done := make([]atomic.Int64, 4)
	for i := range done {
		writers.Go(func() {
			for ; running.Err() == nil; time.Sleep(5 * time.Millisecond) {
				if err := writeOnce(db, ids.Add(1)); err != nil {
					t.Error(err)
				}
				done[i].Add(1)
			}
		})
	}
	allProgress := func(when string) {
		for i := range done {
			wanted := done[i].Load() + 3
			waitUntil(t, "commits "+when, func() bool { return done[i].Load() >= wanted })
		}
		wanted := events.Load() + 3
		waitUntil(t, "events "+when, func() bool { return events.Load() >= wanted })
	}
	for _, action := range []string{"kill/leader", "freeze/leader", "kill/follower", "freeze/follower", "stop/leader", "kill/leader"} {
		allProgress("before " + action)
		control(t, action)
		allProgress("after " + action)
		control(t, "heal")
	}
	stop()
	writers.Wait()
	expect(t, db, "SELECT count(*), count(DISTINCT id), (SELECT n FROM ledger_total) FROM ledger", fmt.Sprintf("%d|%[1]d|%[1]d", ids.Load()))
	waitUntil(t, "the last event", func() bool { return events.Load() >= ids.Load() })
	stopFollowing()
	consumer.Wait()
	expect(t, db, "SELECT id FROM ledger ORDER BY rowid", strings.Join(fed, " "))
}

func TestFeedResumesAtAStoredPosition(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE fed(v)")
	enough := errors.New("enough")
	next := func(after *lockstep.Position) (found lockstep.Commit) {
		is(t, lockstep.FollowChanges(ctx, db, lockstep.FeedOptions{After: after, Tables: []string{"fed"}}, func(commit lockstep.Commit) error {
			if found = commit; after == nil || (len(commit.Events) > 0 && commit.Events[0].Op != "SCHEMA") {
				return enough
			}
			return nil
		}), enough)
		return found
	}
	start := next(nil)
	values := []any{nil, int64(math.MaxInt64), 1.0, math.Inf(-1), "text", []byte{0, 255}, []byte{}}
	run(t, db, "INSERT INTO fed VALUES (?), (?), (?), (?), (?), (?), (?)", values...)
	large := slices.Repeat([][]any{{strings.Repeat("x", 1000)}}, 700)
	ok(t, errorOf(lockstep.ExecMany(ctx, db, "INSERT INTO fed VALUES(?)", large)))

	first := next(&start.Position)
	for i, value := range values {
		if got := first.Events[i].After["v"]; fmt.Sprintf("%T %#v", got, got) != fmt.Sprintf("%T %#v", value, value) {
			t.Errorf("stored %#v, got %#v", value, got)
		}
	}
	if second := next(&first.Position); len(second.Events) != len(large) {
		t.Errorf("a commit of several lines has %d events, want %d", len(second.Events), len(large))
	}
	otherCluster, otherHistory := first.Position, first.Position
	otherCluster.ClusterID = strings.Repeat("0", 31) + "1"
	otherHistory.Timestamp--
	for _, position := range []lockstep.Position{otherCluster, otherHistory} {
		err := lockstep.FollowChanges(ctx, db, lockstep.FeedOptions{After: &position}, func(lockstep.Commit) error { return enough })
		is(t, err, lockstep.ErrChangesLost)
	}
}
