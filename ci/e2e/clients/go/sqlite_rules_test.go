// Where the driver deliberately differs from mattn/go-sqlite3, and what that driver cannot show.

package drivertests

import (
	"database/sql"
	"testing"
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

	tx = must(db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}))
	says(t, errorOf(tx.Exec("SELECT add_note()")), "read")
	ok(t, tx.Commit())

	keys := read(t, db, "SELECT count(*) FROM sqlite_lockstep_keys")
	tx = must(db.Begin())
	expect(t, tx, "SELECT count(*) FROM notes", "2")
	ok(t, tx.Commit())
	expect(t, db, "SELECT count(*) <= ? + 0 FROM sqlite_lockstep_keys", "1", keys) // Reads store no key.
}
