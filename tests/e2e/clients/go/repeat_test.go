// The driver repeats a transaction whose stream is lost, and compares the results.

package drivertests

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"lockstep"
)

func TestRepeatHasTheOriginalArgumentsAndConnectionState(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE repeated(v UNIQUE); INSERT INTO repeated(rowid, v) VALUES(7, 'before')")
	tx := must(db.Begin())
	buffer := []byte("a")
	run(t, tx, "INSERT INTO repeated VALUES(last_insert_rowid() || ? || ('a' LIKE 'A'))", buffer)
	buffer[0] = 'b'
	run(t, tx, "PRAGMA case_sensitive_like=ON; SAVEPOINT s; DELETE FROM repeated; ROLLBACK TO s")
	is(t, errorOf(tx.Exec("INSERT INTO repeated VALUES('before')")), lockstep.ErrUnique)
	p.arm(loseResponse, "'after'", 2)
	run(t, tx, "INSERT INTO repeated VALUES('after' || ('a' LIKE 'A'))")
	p.arm(loseResponse, "'batch'", 1)
	ok(t, errorOf(lockstep.ExecMany(ctx, tx, "INSERT INTO repeated VALUES('batch' || ?)", [][]any{{1}, {2}})))
	ok(t, tx.Commit())
	expect(t, db, "SELECT v FROM repeated ORDER BY rowid", "before 7a1 after0 batch1 batch2")
}

func TestArgumentsCountByTheirBytesTowardsTheLimit(t *testing.T) {
	db, p := openProxied(t)
	for rows, fits := range map[int]bool{64: true, 65: false} {
		tx := must(db.Begin())
		for range rows { // Each counts as 22 + 8 + 8,000 + 8,300 bytes, and has far more in JSON.
			ok(t, errorOf(tx.Exec("SELECT 1 WHERE ?=?+?+0", nil, strings.Repeat("\n", 8000), make([]byte, 8300))))
		}
		p.arm(loseResponse, "'lost'", 1)
		if err := errorOf(tx.Exec("SELECT 'lost'")); fits {
			ok(t, err)
		} else {
			says(t, err, "exceed 1 MiB")
		}
		tx.Rollback()
	}
}

func TestPoolDiscardsAClosedConnThatHasLostATempTrigger(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE watched(n)")
	conn := must(db.Conn(ctx))
	run(t, conn, "CREATE TEMP TRIGGER watch AFTER INSERT ON watched BEGIN SELECT 1; END")
	p.interceptWith(failing("VALUES", 1, 400, "STREAM_EXPIRED", "fault"))
	for range 2 {
		says(t, errorOf(conn.ExecContext(ctx, "INSERT INTO watched VALUES(1)")), "lost its TEMP")
	}
	ok(t, conn.Close())
	run(t, db, "INSERT INTO watched VALUES(2)")
	expect(t, db, "SELECT n FROM watched", "2")
}

// hookedConnector creates a TEMP trigger on each new connection.
type hookedConnector struct{ driver.Connector }

func (h hookedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := h.Connector.Connect(ctx)
	if err == nil {
		_, err = conn.(driver.ExecerContext).ExecContext(ctx,
			"CREATE TEMP TRIGGER copy AFTER INSERT ON hooked BEGIN INSERT INTO copies VALUES(new.n); END", nil)
	}
	return conn, err
}

func TestPoolReplacesAConnectionThatHasLostItsConnectorsTrigger(t *testing.T) {
	plain := open(t)
	config, p := proxiedConfig(t)
	run(t, plain, "CREATE TABLE hooked(n); CREATE TABLE copies(n)")
	db := sql.OpenDB(hookedConnector{must(lockstep.NewConnector(config))})
	defer db.Close()
	run(t, db, "INSERT INTO hooked VALUES(1)")
	p.interceptWith(failing("VALUES", 1, 400, "STREAM_EXPIRED", "fault"))
	says(t, errorOf(db.Exec("INSERT INTO hooked VALUES(2)")), "lost its TEMP")
	run(t, db, "INSERT INTO hooked VALUES(3)")
	expect(t, plain, "SELECT n FROM copies", "1 3")
}

func TestPoolKeepsRefusingWithoutATriggerThatNoConnectorCreates(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE unhooked(n)")
	run(t, db, "CREATE TEMP TRIGGER watch AFTER INSERT ON unhooked BEGIN SELECT 1; END")
	p.interceptWith(failing("VALUES", 1, 400, "STREAM_EXPIRED", "fault"))
	for range 3 {
		says(t, errorOf(db.Exec("INSERT INTO unhooked VALUES(1)")), "lost its TEMP")
	}
}

func TestWhatIsNotRepeated(t *testing.T) {
	run(t, open(t), "CREATE TABLE unrepeated(v, p REFERENCES unrepeated(id) DEFERRABLE INITIALLY DEFERRED, id INTEGER PRIMARY KEY)")
	defer open(t).Exec("DROP TABLE unrepeated") // A deferred key changes how later tests migrate.
	for name, script := range map[string][]string{
		"other results": {"BEGIN", "SELECT random()"},
		"exclusive":     {"BEGIN EXCLUSIVE"},
		"TEMP":          {"BEGIN", "CREATE TEMP TABLE scratch(n)"},
		"too large":     {"BEGIN", "SELECT length('" + strings.Repeat("x", 1<<20) + "')"},
		"failed commit": {"BEGIN", "INSERT INTO unrepeated(p) VALUES(99)", "COMMIT"},
	} {
		t.Run(name, func(t *testing.T) {
			db, p := openProxied(t, "foreign_keys=on")
			for _, text := range script {
				if text == "COMMIT" {
					is(t, errorOf(db.Exec(text)), lockstep.ErrForeignKey)
				} else {
					read(t, db, text)
				}
			}
			p.arm(loseResponse, "'lost'", 1)
			is(t, errorOf(db.Exec("INSERT INTO unrepeated(v) VALUES('lost')")), lockstep.ErrRetryable)
			if repeats := len(p.seen("BEGIN")); (repeats > 0) != (name == "other results") {
				t.Errorf("BEGIN was sent %d more times", repeats)
			}
			writerIsFree(t)
			is(t, errorOf(db.Exec("INSERT INTO unrepeated(v) VALUES('alone')")), lockstep.ErrRetryable)
			is(t, errorOf(db.Exec("COMMIT")), lockstep.ErrRetryable)
			expect(t, db, "SELECT count(*) FROM unrepeated", "0")
		})
	}
}

func TestCommitAfterReadsOutlastsTheIdleLimit(t *testing.T) {
	db, p := openProxied(t)
	tx := must(db.Begin())
	read(t, tx, "SELECT 1")
	p.arm(timeOut, "COMMIT", 1)
	ok(t, tx.Commit())

	tx = must(db.Begin())
	run(t, tx, "CREATE TABLE timed_out(n)")
	p.arm(timeOut, "COMMIT", 1)
	is(t, tx.Commit(), lockstep.ErrRetryable)
}

func TestCommitAfterReadsNeedsNoNode(t *testing.T) {
	db, p := openProxied(t)
	tx := must(db.Begin())
	read(t, tx, "SELECT random()")   // A repeat would give another result.
	read(t, tx, "PRAGMA table_list") // Its first word does not show that it only reads.
	p.arm(loseRequest, "", 1000)
	ok(t, tx.Commit())
	writerIsFree(t)

	p.arm(none, "", 0)
	run(t, db, "BEGIN")
	read(t, db, "SELECT random()")
	says(t, errorOf(db.Exec("COMMIT nonsense")), "syntax error")
	p.arm(delayRequest, "COMMIT", 1)
	p.interceptWith(func(http.ResponseWriter, *http.Request, string) bool { panic(http.ErrAbortHandler) })
	run(t, db, "COMMIT")
	// The node took the writer for the statement that it could not parse, so it must learn of the end.
	p.late()
}

// The connections' node is the leader, and is killed.
func TestFailoverContinuesOpenTransactions(t *testing.T) {
	db := open(t, "foreign_keys=on")
	run(t, db, "CREATE TABLE paused(id INTEGER PRIMARY KEY, v); CREATE TABLE paused_seen(n); INSERT INTO paused_seen VALUES(0)")
	defer control(t, "heal")
	reader, readerToCommit, stale := must(db.Begin()), must(open(t, "user=reader").Begin()), must(db.Begin())
	expect(t, reader, "SELECT count(*) FROM paused", "0")
	read(t, readerToCommit, "SELECT random() FROM paused_seen")
	expect(t, stale, "SELECT n FROM paused_seen", "0")
	run(t, db, "UPDATE paused_seen SET n = 1")
	writer := must(db.Begin())
	expect(t, writer, "INSERT INTO paused(v) VALUES('first') RETURNING id", "1")
	control(t, "kill/leader")

	expect(t, reader, "SELECT (SELECT count(*) FROM paused), * FROM pragma_foreign_keys", "0|1")
	ok(t, reader.Commit())
	ok(t, readerToCommit.Commit())
	is(t, errorOf(stale.Exec("INSERT INTO paused(v) VALUES('stale')")), lockstep.ErrRetryable)
	is(t, stale.Commit(), lockstep.ErrRetryable)
	run(t, writer, "INSERT INTO paused(v) VALUES('second')")
	ok(t, writer.Commit())
	expect(t, db, "SELECT * FROM paused", "1|first 2|second")
}

func TestFailoverAroundCommitStoresOnce(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE around(n)")
	for round, f := range []fault{loseRequest, loseResponse} {
		tx := must(db.Begin())
		run(t, tx, "UPDATE around SET n = n + 1; INSERT INTO around VALUES(0)")
		p.armWith(f, "COMMIT", func() { control(t, "kill/leader") })
		ok(t, tx.Commit())
		expect(t, db, "SELECT count(*), sum(n) FROM around", fmt.Sprintf("%d|%d", round+1, round))
		control(t, "heal")
	}
}
