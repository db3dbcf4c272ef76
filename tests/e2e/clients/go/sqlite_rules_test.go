// Where the driver deliberately differs from mattn/go-sqlite3, and what that driver cannot show.

package drivertests

import (
	"database/sql"
	"database/sql/driver"
	"testing"

	"lockstep"
)

func TestTransactionThatWasGivenUpDoesNotStayInThePool(t *testing.T) {
	db := open(t)
	db.SetMaxOpenConns(1)
	run(t, db, "CREATE TABLE given_up(n NOT NULL); PRAGMA recursive_triggers=ON")
	conn := must(db.Conn(ctx))
	run(t, conn, "BEGIN; INSERT INTO given_up VALUES(1)")
	ok(t, conn.Close())
	run(t, db, "INSERT INTO given_up VALUES(2)")
	says(t, errorOf(db.Exec("BEGIN; INSERT INTO given_up VALUES(3); INSERT INTO given_up VALUES(NULL); COMMIT")), "NOT NULL")
	run(t, db, "INSERT INTO given_up VALUES(4)")
	expect(t, open(t), "SELECT n FROM given_up", "2 4")
	expect(t, db, "PRAGMA recursive_triggers", "1")
}

func TestPooledTransactionStaysOpenInsideAnotherConnection(t *testing.T) {
	db, other := open(t), must(open(t).Conn(ctx))
	defer other.Close()
	run(t, db, "CREATE TABLE nested(n)")
	ok(t, other.Raw(func(any) error { return errorOf(db.Exec("BEGIN")) }))
	run(t, db, "INSERT INTO nested VALUES(1)")
	run(t, db, "ROLLBACK")
	expect(t, db, "SELECT count(*) FROM nested", "0")
}

// Here the driver's connection returns to a pool that is not that of database/sql.
func TestTransactionInAnUnknownPoolFails(t *testing.T) {
	db, conn := open(t), must(lockstep.Driver{}.Open(dsn()))
	defer conn.Close()
	run(t, db, "CREATE TABLE unknown_pool(n)")
	exec := func(text string) error { return errorOf(conn.(driver.ExecerContext).ExecContext(ctx, text, nil)) }
	ok(t, exec("BEGIN; INSERT INTO unknown_pool VALUES(1)"))
	conn.(driver.Validator).IsValid()
	writerIsFree(t)
	says(t, exec("INSERT INTO unknown_pool VALUES(2)"), "rolled back")
	ok(t, exec("ROLLBACK; INSERT INTO unknown_pool VALUES(3)"))
	expect(t, db, "SELECT n FROM unknown_pool", "3")
}

func TestDollarParametersOutOfOrderAreRefused(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE dollars(id, n); INSERT INTO dollars VALUES(1, 0), (50, 0)")
	says(t, errorOf(db.Exec("UPDATE dollars SET n = $2 WHERE id = $1", 1, 50)), "write ?2 and ?1")
	says(t, errorOf(db.Exec("DELETE FROM dollars WHERE id = $2; SELECT $1", 1, 50)), "$2 comes before $1")
	expect(t, db, "SELECT * FROM dollars", "1|0 50|0")
	expect(t, db, "SELECT $1, $2, $1, '$3 $2'", "a|b|a|$3 $2", "a", "b")
	expect(t, db, "SELECT $1, $2; SELECT $1, $2", "c|d", "a", "b", "c", "d")
}

func TestUsualPragmasReturnARow(t *testing.T) {
	db := open(t)
	expect(t, db, "PRAGMA journal_mode = DELETE", "wal")
	expect(t, db, "PRAGMA busy_timeout = 5000", read(t, db, "PRAGMA busy_timeout"))
	var timeout, busy, frames, moved int
	ok(t, db.QueryRow("PRAGMA main.busy_timeout(5000)").Scan(&timeout))
	ok(t, db.QueryRow("PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, &frames, &moved))
}

// add_note() comes from an extension that go_driver_test builds, and inserts a row into the table notes.
func TestSelectThatWritesTakesEffectOnce(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE notes(n)")
	tx := must(db.Begin())
	run(t, tx, "SELECT add_note()")
	ok(t, tx.Commit())
	expect(t, db, "SELECT count(*) FROM notes", "1")

	p.arm(loseResponse, "add_note", 1)
	run(t, db, "SELECT add_note()")
	expect(t, db, "SELECT count(*) FROM notes", "2")

	tx = must(db.Begin())
	run(t, tx, "SELECT add_note()")
	p.arm(refuse, "COMMIT", 1)
	is(t, tx.Commit(), lockstep.ErrRetryable)

	withTemp, q := openProxied(t)
	run(t, withTemp, "CREATE TEMP TABLE scratch(n)")
	q.arm(loseResponse, "add_note", 1)
	run(t, withTemp, "SELECT add_note()")
	expect(t, db, "DELETE FROM notes WHERE rowid > 2 RETURNING rowid", "3")

	tx = must(db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}))
	says(t, errorOf(tx.Exec("SELECT add_note()")), "read")
	ok(t, tx.Commit())

	keys := read(t, db, "SELECT count(*) FROM sqlite_lockstep_keys")
	tx = must(db.Begin())
	expect(t, tx, "SELECT count(*) FROM notes", "2")
	ok(t, tx.Commit())
	expect(t, db, "SELECT count(*) <= ? + 0 FROM sqlite_lockstep_keys", "1", keys) // Reads store no key.
}
