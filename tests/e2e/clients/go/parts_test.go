// Large results, which the node sends in parts.

package drivertests

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"

	"lockstep"
)

// wideRows returns this many numbered rows of about 10 KB.
func wideRows(count int, rest string) string {
	return fmt.Sprintf("WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) SELECT i, hex(zeroblob(5000)) || %s FROM n", count, rest)
}

// iterate checks that the rows of wideRows all arrive, in order and with this end.
func iterate(t *testing.T, rows *sql.Rows, count int, end string, each func(i int)) {
	t.Helper()
	defer rows.Close()
	seen := 0
	for rows.Next() {
		var i int
		var text string
		ok(t, rows.Scan(&i, &text))
		if seen++; i != seen || text[10000:] != end {
			t.Fatalf("row %d has the number %d and ends in %q", seen, i, text[10000:])
		}
		each(i)
	}
	if ok(t, rows.Err()); seen != count {
		t.Fatalf("got %d rows, want %d", seen, count)
	}
}

func TestResultAboveTheResponseLimitComesFromOneSnapshot(t *testing.T) {
	directory := t.TempDir()
	t.Setenv("TMPDIR", directory)
	db := open(t)
	run(t, db, "CREATE TABLE streamed(v); INSERT INTO streamed VALUES(?)", "M\xfcller")
	const count = 7000 // More than 64 MiB.
	iterate(t, must(db.Query(wideRows(count, "(SELECT v FROM streamed)"))), count, "M\xfcller", func(i int) {
		if i == 1 {
			run(t, db, "UPDATE streamed SET v = 'changed'")
			if files := must(filepath.Glob(directory + "/*")); len(files) > 0 {
				t.Errorf("the temporary file %s would outlast a crash", files[0])
			}
		}
	})
}

func TestLimitInAWriteTransactionIsExplained(t *testing.T) {
	db := open(t)
	// The rows of the first query exceed the limit, and those of the second only as JSON.
	for _, each := range []struct{ query, code string }{
		{wideRows(7000, "''"), "SQLITE_TOOBIG"},
		{"SELECT zeroblob(1000000) FROM (" + wideRows(55, "''") + ")", "RESPONSE_TOO_LARGE"},
	} {
		err := lockstep.RunTransaction(ctx, db, &sql.TxOptions{Isolation: lockstep.LevelExclusive}, func(tx *sql.Tx) error {
			return errorOf(tx.Query(each.query))
		})
		says(t, err, "limited to 64 MiB")
		says(t, err, "read before the first write or outside the transaction, or select fewer rows")
		if code := err.(*lockstep.Error).Code; code != each.code {
			t.Errorf("got the code %s, want %s", code, each.code)
		}
	}
}

func TestFailureAfterSomePartsReturnsNoRows(t *testing.T) {
	db := open(t)
	says(t, errorOf(db.Query(wideRows(300, "abs(-9223372036854775508 - i)"))), "integer overflow")
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("TMPDIR", missing)
	says(t, errorOf(db.Query(wideRows(600, "''"))), "temporary directory "+missing)
	iterate(t, must(db.Query(wideRows(200, "''"))), 200, "", func(int) {}) // This one fits in memory.
}

func TestPartsAreComparedInARepeat(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE compared(n)")
	for _, first := range []string{"'same'", "random()"} {
		tx := must(db.Begin())
		ok(t, must(tx.Query(wideRows(200, "iif(i = 1, "+first+", '')"))).Close())
		p.arm(loseResponse, "'next'", 1)
		if _, err := tx.Exec("SELECT 'next'"); first == "'same'" {
			ok(t, err)
		} else {
			is(t, err, lockstep.ErrRetryable)
		}
		ok(t, tx.Rollback())
	}
	p.arm(cutResponse, "zeroblob", 1)
	iterate(t, must(db.Query(wideRows(200, "''"))), 200, "", func(int) {})
	if len(p.seen("zeroblob")) != 2 {
		t.Error("the query was not sent again")
	}
}

func TestFailoverInALoopThatWrites(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE looped(i)")
	defer control(t, "heal")
	tx := must(db.Begin())
	iterate(t, must(tx.Query(wideRows(600, "''"))), 600, "", func(i int) {
		if i == 250 {
			control(t, "kill/leader")
		}
		if i%200 == 0 {
			run(t, tx, "INSERT INTO looped VALUES(?)", i)
		}
	})
	ok(t, tx.Commit())
	expect(t, db, "SELECT i FROM looped", "200 400 600")
}
