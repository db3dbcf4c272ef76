// What the driver does with stored responses, expired keys, and the reasons that a node gives for a failure.

package drivertests

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep"
)

// failing returns an interceptor that fails the next `times` requests with this text.
func failing(part string, times int64, status int, code, reason string) func(http.ResponseWriter, *http.Request, string) bool {
	var count atomic.Int64
	return func(w http.ResponseWriter, _ *http.Request, body string) bool {
		if !strings.Contains(body, part) || count.Add(1) > times {
			return false
		}
		w.Header().Set("X-Lockstep-Reason", reason)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code":%q,"message":"stopped by an operator"}`, code)
		return true
	}
}

func TestCountersOfAReplacedStreamFailUntilTheyAreSet(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE counted(n UNIQUE)")
	// Without this option a stored response has no baton, as from release 0.4.0.
	p.interceptWith(func(_ http.ResponseWriter, r *http.Request, _ string) bool {
		r.Header.Set("X-Lockstep-Options", strings.Replace(r.Header.Get("X-Lockstep-Options"), "resume", "", 1))
		return false
	})
	p.arm(loseResponse, "INSERT", 1)
	run(t, db, "INSERT INTO counted(rowid, n) VALUES(7, 0)")
	run(t, db, "CREATE TRIGGER counting AFTER DELETE ON counted BEGIN SELECT changes(); END")
	for _, text := range []string{"SELECT Changes ()", "CREATE TABLE copied AS SELECT total_changes()",
		"INSERT INTO counted VALUES(last_insert_rowid())"} {
		says(t, errorOf(db.Exec(text)), "() was lost")
	}
	run(t, db, "INSERT OR IGNORE INTO counted VALUES(0)")
	says(t, errorOf(db.Exec("SELECT last_insert_rowid()")), "last_insert_rowid() was lost")
	expect(t, db, "INSERT INTO counted VALUES(1); SELECT last_insert_rowid(), changes()", "8|1")

	// A repeat of the transaction on yet another stream must not store 0.
	tx := must(db.Begin())
	defer tx.Rollback()
	run(t, tx, "INSERT INTO counted VALUES(100 + last_insert_rowid())")
	// The claim fails first, and then the repeat on the old baton.
	p.interceptWith(failing("last_insert_rowid", 2, 400, "STREAM_EXPIRED", "fault"))
	p.arm(loseResponse, "SELECT", 1)
	says(t, errorOf(tx.Exec("SELECT 1")), "last_insert_rowid() was lost")
}

func TestOnlyLiveTempObjectsAreReportedAsLost(t *testing.T) {
	for script, isReported := range map[string]bool{
		"CREATE TEMP TABLE IF NOT EXISTS shadow(n)":                  true,
		`BEGIN; CREATE VIEW "temp".shadow AS SELECT 1; COMMIT`:       true,
		"CREATE TEMP TABLE shadow(n); DROP TABLE IF EXISTS [Shadow]": false,
		"BEGIN; CREATE TEMP TABLE shadow(n); ROLLBACK":               false,
	} {
		db, p := openProxied(t)
		run(t, db, script)
		p.interceptWith(failing("VALUES", 1, 400, "STREAM_EXPIRED", "fault"))
		if err := errorOf(db.Exec("VALUES(1)")); isReported {
			says(t, err, "TEMP objects (shadow)")
		} else {
			ok(t, err)
		}
		run(t, db, "VALUES(1)")
	}
}

func TestWriteInDoubtHasADefiniteErrorOnceItsTempObjectsAreLost(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE doubted(n)")
	run(t, db, "CREATE TEMP TABLE scratch(n)")
	p.arm(delayRequest, "VALUES", 1)
	p.interceptWith(failing("VALUES", 1, 400, "STREAM_EXPIRED", "fault"))
	err := errorOf(db.Exec("INSERT INTO doubted VALUES(1)"))
	says(t, err, "TEMP objects (scratch)")
	if errors.Is(err, lockstep.ErrOutcomeUnknown) {
		t.Fatalf("the outcome is reported as unknown: %v", err)
	}
	p.late()
	expect(t, db, "SELECT count(*) FROM doubted", "0")
}

func TestExpiredKeyIsReplacedOnlyIfNoAttemptMayHaveRun(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE expiring(n)")
	for _, text := range []string{"INSERT INTO expiring VALUES('last')", "BEGIN; INSERT INTO expiring VALUES(1)"} {
		last := func() error { return errorOf(db.Exec(text)) }
		part := "'last'"
		if strings.HasPrefix(text, "BEGIN") {
			part, last = "COMMIT", func() error { run(t, db, text); return errorOf(db.Exec("COMMIT")) }
		}
		run(t, db, "DELETE FROM expiring")
		p.interceptWith(failing(part, 1, 500, "OUTCOME_UNKNOWN", "key-expired"))
		ok(t, last())
		p.interceptWith(failing(part, 1, 500, "OUTCOME_UNKNOWN", "key-expired"))
		p.arm(loseResponse, part, 1)
		is(t, last(), lockstep.ErrOutcomeUnknown)
		expect(t, db, "SELECT count(*) FROM expiring", "2")
	}
}

func TestKeyIsUsedUpOnAConnectionThatMayNotWrite(t *testing.T) {
	db, p := openProxied(t, "query_only=on")
	p.arm(loseRequest, "DELETE", 1)
	err := errorOf(db.Exec("WITH n AS (SELECT 1) DELETE FROM absent"))
	if says(t, err, "no such table"); errors.Is(err, lockstep.ErrOutcomeUnknown) {
		t.Fatal(err)
	}
	expect(t, db, "PRAGMA query_only", "1")
}

func TestReasonDecidesAboutARepeatInPlaceOfTheMessage(t *testing.T) {
	db, p := openProxied(t)
	for reason, isRepeated := range map[string]bool{"fault": true, "limit": false, "new": false, "": false} {
		p.interceptWith(failing("SELECT", 1, 409, "TRANSACTION_ABORTED", reason))
		outside := errorOf(db.Exec("SELECT 1"))
		tx := must(db.Begin())
		run(t, tx, "VALUES(1)")
		p.interceptWith(failing("SELECT", 1, 400, "STREAM_EXPIRED", reason))
		if inside := errorOf(tx.Exec("SELECT 1")); (outside == nil) != isRepeated || (inside == nil) != isRepeated {
			t.Errorf("with the reason %q, the errors are %v and %v", reason, outside, inside)
		}
		tx.Rollback()
	}
}

func TestTextThatKeepsConflictingTakesTheLockAndCommitsOnce(t *testing.T) {
	db, p := openProxied(t, "timeout=10s")
	run(t, db, "CREATE TABLE contended(n)")
	p.interceptWith(failing(`"BEGIN"`, 1000, 409, "SQLITE_BUSY_SNAPSHOT", ""))
	p.arm(delayRequest, "INSERT", 1)
	run(t, db, "BEGIN; SELECT count(*) FROM contended; INSERT INTO contended VALUES(1); COMMIT")
	p.late()
	expect(t, db, "SELECT count(*) FROM contended", "1")
}
