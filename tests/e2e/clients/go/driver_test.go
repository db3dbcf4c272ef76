// Values, statements and transactions through database/sql.

package drivertests

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"lockstep"
)

func TestSimValuesKeepTheirTypes(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE any_values(v)")
	for _, value := range []any{
		nil, int64(math.MinInt64), int64(math.MaxInt64), 1.0, 0.1, math.Copysign(0, -1), math.Inf(1), math.Inf(-1),
		5e-324, math.MaxFloat64, "", "a\x00\"\\\n\u2028é😀", "x'00'", "M\xfcller", "\xed\xa0\x80", "\ufffd",
		[]byte{}, []byte{0, 255}, strings.Repeat("long", 50000),
	} {
		var got any
		id := must(run(t, db, "INSERT INTO any_values VALUES(?)", value).LastInsertId())
		ok(t, db.QueryRow("SELECT v FROM any_values WHERE rowid = ?", id).Scan(&got))
		if fmt.Sprintf("%T %#v", got, got) != fmt.Sprintf("%T %#v", value, value) {
			t.Errorf("stored %#.50v, got %#.50v", value, got)
		}
	}
	expect(t, db, "SELECT typeof(?), typeof(?), ?, ?", "null|null|1|7", math.NaN(), []byte(nil), true, uint8(7))
	expect(t, db, "SELECT typeof(?1), hex(?1), CAST(x'4dfc' AS TEXT)", "text|FF00FE|M\xfc", "\xff\x00\xfe")
	says(t, errorOf(db.Exec("S\x00E\x00")), "UTF-16")
}

func TestSimTimesAndColumnTypes(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE times(at DATETIME, flag BOOLEAN, name VARCHAR(9))")
	moment := time.Date(2024, 2, 29, 12, 30, 1, 500, time.FixedZone("", 3600))
	run(t, db, "INSERT INTO times VALUES(?, ?, NULL)", moment, true)
	expect(t, db, "SELECT at || '', flag FROM times", "2024-02-29 12:30:01.0000005+01:00|true")
	expect(t, open(t, "loc=UTC"), "SELECT at FROM times", "2024-02-29 11:30:01.0000005 +0000 UTC")
	for stored, wanted := range map[any]string{
		moment: "2024-02-29T12:30:01.0000005+01:00", "2024-02-29T12:30:01Z": "2024-02-29T12:30:01Z",
		"2024-02-29 12:30:01.25": "2024-02-29T12:30:01.25Z", "2024-02-29T12:30": "2024-02-29T12:30:00Z",
		"2024-02-29": "2024-02-29T00:00:00Z", 1700000000: "2023-11-14T22:13:20Z", 1700000000500: "2023-11-14T22:13:20.5Z",
	} {
		var got time.Time
		ok(t, db.QueryRow("UPDATE times SET at = ?; SELECT at FROM times", stored).Scan(&got))
		if got.Format(time.RFC3339Nano) != wanted {
			t.Errorf("stored %v, got %v", stored, got)
		}
	}
	expect(t, db, "UPDATE times SET at = 'soon'; SELECT at FROM times", "soon")
	rows := must(db.Query("SELECT *, 1 AS one FROM times WHERE 0"))
	defer rows.Close()
	var got []string
	for _, column := range must(rows.ColumnTypes()) {
		got = append(got, fmt.Sprint(column.Name(), ":", column.DatabaseTypeName(), ":", column.ScanType()))
	}
	wanted := []string{"at:DATETIME:sql.NullTime", "flag:BOOLEAN:sql.NullBool", "name:VARCHAR(9):sql.NullString", "one::interface {}"}
	if !reflect.DeepEqual(got, wanted) {
		t.Errorf("got the columns %q", got)
	}
}

func TestSimParametersAndScripts(t *testing.T) {
	db := open(t)
	expect(t, db, "SELECT :a, @b, $a, ?, ':a ?' -- ?", "1|2|1|3|:a ?", sql.Named("b", 2), 3, sql.Named("a", 1))
	expect(t, db, "SELECT ?2, ?1, ?, ?2", "b|a|c|b", "a", "b", "c")
	says(t, errorOf(db.Exec("SELECT ?, :b", 1)), "parameter 2 :b")
	says(t, errorOf(db.Exec("SELECT ?", 1, 2)), "argument 2")
	result := run(t, db, "\ufeff"+`CREATE TABLE script(a UNIQUE); /* ; */ CREATE TABLE script_log(a);;
		CREATE TRIGGER script_trigger AFTER INSERT ON script BEGIN
			INSERT INTO script_log VALUES(CASE WHEN new.a THEN ';' END);
		END;
		BEGIN; INSERT INTO script VALUES(?); COMMIT; SAVEPOINT s; INSERT INTO script VALUES(?), (?); RELEASE s;
		INSERT INTO script VALUES(4), (5); -- the end`, 1, 2, 3)
	if id, rows := must(result.LastInsertId()), must(result.RowsAffected()); id != 5 || rows != 2 {
		t.Errorf("got the rowid %d and %d rows", id, rows)
	}
	is(t, errorOf(db.Exec("INSERT INTO script VALUES(6); INSERT INTO script VALUES(6); INSERT INTO script VALUES(7)")), lockstep.ErrUnique)
	run(t, db, " -- nothing")
	run(t, db, "WITH n(i) AS (VALUES (8)) INSERT INTO script SELECT i FROM n")
	run(t, db, "VACUUM")
	expect(t, db, "SELECT group_concat(a), (SELECT count(*) FROM script_log) FROM script", "1,2,3,4,5,6,8|7")
	statement := must(db.Prepare("SELECT a FROM script WHERE a > ?"))
	defer statement.Close()
	var a int
	if ok(t, statement.QueryRow(6).Scan(&a)); a != 8 {
		t.Errorf("the prepared statement returned %d", a)
	}
}

func TestSimConstraintKinds(t *testing.T) {
	db := open(t, "_foreign_keys=1")
	run(t, db, `CREATE TABLE kinds(id INTEGER PRIMARY KEY, u UNIQUE, n NOT NULL, c CHECK (c > 0), p REFERENCES kinds ON DELETE RESTRICT);
		CREATE TRIGGER odd BEFORE INSERT ON kinds WHEN new.c = 7 BEGIN SELECT RAISE(ABORT, 'UNIQUE constraint failed'); END;
		INSERT INTO kinds VALUES(1, 1, 1, 1, 1)`)
	kinds := []error{lockstep.ErrUnique, lockstep.ErrNotNull, lockstep.ErrCheck, lockstep.ErrForeignKey, lockstep.ErrRetryable}
	for values, wanted := range map[string]int{"1,2,1,1,1": 0, "2,1,1,1,1": 0, "2,2,NULL,1,1": 1, "2,2,1,0,1": 2, "2,2,1,1,9": 3, "2,2,1,7,1": -1} {
		_, err := db.Exec("INSERT INTO kinds VALUES(" + values + ")")
		is(t, err, lockstep.ErrConstraint)
		for i, kind := range kinds {
			if errors.Is(err, kind) != (i == wanted) {
				t.Errorf("%s: %q is wrongly compared with %q", values, err, kind)
			}
		}
	}
	run(t, db, "INSERT INTO kinds VALUES(2, 2, 1, 1, 1)")
	is(t, errorOf(db.Exec("DELETE FROM kinds WHERE id = 1")), lockstep.ErrForeignKey)
	var failure *lockstep.Error
	if _, err := db.Exec("SELEC"); !errors.As(err, &failure) || failure.Code != "SQLITE_ERROR" {
		t.Errorf("got %#v", err)
	}
}

func TestSimEveryCommitTakesEffectOnce(t *testing.T) {
	db := open(t, "foreign_keys=on")
	db.SetMaxOpenConns(1)
	run(t, db, "CREATE TABLE once(n); CREATE TABLE once_total(n); INSERT INTO once_total VALUES(0); PRAGMA recursive_triggers=ON")
	for n := range 15 {
		ok(t, lockstep.RunTransaction(ctx, db, nil, func(tx *sql.Tx) error {
			var total int
			if err := tx.QueryRow("SELECT n FROM once_total").Scan(&total); err != nil {
				return err
			}
			return errorOf(tx.Exec("UPDATE once_total SET n = ?; INSERT INTO once VALUES(?)", total+1, n))
		}))
		expect(t, db, "UPDATE once_total SET n = n + 1 RETURNING n", fmt.Sprint(2*n+2))
		ok(t, errorOf(lockstep.ExecMany(ctx, db, "INSERT INTO once VALUES(?)", [][]any{{100 + n}, {200 + n}})))
		expect(t, db, "SELECT * FROM pragma_foreign_keys, pragma_recursive_triggers", "1|1")
	}
	expect(t, db, "SELECT count(*), count(DISTINCT n) FROM once", "45|45")
}

func TestTransactionsEndAsAsked(t *testing.T) {
	db := open(t, "foreign_keys=on")
	run(t, db, "CREATE TABLE ends(id INTEGER PRIMARY KEY, p REFERENCES ends DEFERRABLE INITIALLY DEFERRED)")
	defer db.Exec("DROP TABLE ends") // A deferred key changes how later tests migrate.
	tx := must(db.Begin())
	run(t, tx, "INSERT INTO ends VALUES(1, 1)")
	expect(t, db, "SELECT count(*) FROM ends", "0")
	ok(t, tx.Rollback())

	tx = must(db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelSerializable}))
	run(t, tx, "INSERT INTO ends VALUES(2, 2); SAVEPOINT s; INSERT INTO ends VALUES(3, 3); ROLLBACK TO s; RELEASE s")
	is(t, errorOf(tx.Exec("INSERT INTO ends VALUES(2, 2)")), lockstep.ErrUnique)
	ok(t, tx.Commit())

	tx = must(db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true}))
	says(t, errorOf(tx.Exec("DELETE FROM ends")), "read")
	ok(t, tx.Commit())

	conn := must(db.Conn(ctx))
	tx = must(conn.BeginTx(ctx, nil))
	run(t, tx, "INSERT INTO ends VALUES(4, 99)")
	is(t, tx.Commit(), lockstep.ErrForeignKey)
	writerIsFree(t)

	tx = must(conn.BeginTx(ctx, nil))
	is(t, errorOf(tx.Exec("INSERT OR ROLLBACK INTO ends VALUES(2, 2)")), lockstep.ErrUnique)
	says(t, errorOf(tx.Exec("INSERT INTO ends VALUES(5, 5)")), "rolled back")
	says(t, tx.Commit(), "rolled back")

	run(t, conn, "BEGIN; INSERT INTO ends VALUES(6, 6)")
	ok(t, conn.Close())
	writerIsFree(t)
	expect(t, db, "SELECT id FROM ends", "2")
}

func TestImmediateTransactionHoldsTheWriterAtOnce(t *testing.T) {
	tx := must(open(t, "_txlock=immediate").Begin())
	limited, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	is(t, errorOf(open(t).ExecContext(limited, "BEGIN IMMEDIATE")), context.DeadlineExceeded)
	ok(t, tx.Commit())
	writerIsFree(t)
}

func TestConflictIsRunAgain(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE conflict(n); INSERT INTO conflict VALUES(0)")
	attempts := 0
	ok(t, lockstep.RunTransaction(ctx, db, nil, func(tx *sql.Tx) error {
		seen := read(t, tx, "SELECT n FROM conflict")
		if attempts++; attempts == 1 {
			run(t, db, "UPDATE conflict SET n = 10")
			is(t, errorOf(tx.Exec("UPDATE conflict SET n = -1")), lockstep.ErrRetryable)
		}
		return errorOf(tx.Exec("UPDATE conflict SET n = ? + 1", seen))
	}))
	expect(t, db, "SELECT n, ? FROM conflict", "11|2", attempts)
}

func TestSlowStatementIsNotCutOff(t *testing.T) {
	db := open(t, "timeout=2s")
	run(t, db, "CREATE TABLE slow(n)")
	holder := must(open(t).Begin())
	run(t, holder, "INSERT INTO slow VALUES(1)")
	time.AfterFunc(2500*time.Millisecond, func() { holder.Commit() })
	expect(t, db, "INSERT INTO slow VALUES(2) RETURNING (SELECT min(n) FROM slow)", "1")
}

func TestExecManyIsAtomic(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE many(id INTEGER PRIMARY KEY, name)")
	const insert = "INSERT INTO many VALUES(?, :name)"
	rows := make([][]any, 5000)
	for i := range rows {
		rows[i] = []any{i, sql.Named("name", "row")}
	}
	withDuplicate := append(rows[:len(rows):len(rows)], rows[0])
	is(t, errorOf(lockstep.ExecMany(ctx, db, insert, withDuplicate)), lockstep.ErrUnique)
	says(t, errorOf(lockstep.ExecMany(ctx, db, insert, [][]any{{1, 1}, {2}})), "row 2")
	tx := must(db.Begin())
	run(t, tx, "INSERT INTO many VALUES(-1, 'kept')")
	is(t, errorOf(lockstep.ExecMany(ctx, tx, insert, withDuplicate)), lockstep.ErrUnique)
	expect(t, tx, "SELECT count(*), ? FROM many", "1|2", must(lockstep.ExecMany(ctx, tx, "UPDATE many SET name = ?", [][]any{{1}, {2}})))
	ok(t, tx.Commit())
	expect(t, db, "SELECT count(*), ? FROM many", "5001|5000", must(lockstep.ExecMany(ctx, db, insert, rows)))
}

func TestPragmasOfTheDSN(t *testing.T) {
	for name := range strings.FieldsSeq(`automatic_index count_changes foreign_keys full_column_names
		ignore_check_constraints legacy_alter_table recursive_triggers reverse_unordered_selects
		short_column_names trusted_schema`) {
		for _, value := range []string{"0", "1"} {
			expect(t, open(t, name+"="+value), "PRAGMA "+name, value)
		}
	}
	expect(t, open(t, "case_sensitive_like=on"), "SELECT 'a' LIKE 'A'", "0")
	says(t, errorOf(open(t, "query_only=on").Exec("CREATE TABLE refused(n)")), "readonly")
	db := open(t)
	run(t, db, "PRAGMA query_only=ON")
	says(t, errorOf(db.Exec("CREATE TABLE refused(n)")), "readonly")
	ok(t, lockstep.RunTransaction(ctx, db, nil, func(tx *sql.Tx) error { return errorOf(tx.Exec("SELECT 1")) }))
	run(t, db, "PRAGMA query_only=OFF")
}

func TestCredentialsAndCertificatesAreChecked(t *testing.T) {
	err := open(t, "password=wrong-secret").Ping()
	says(t, err, "user or password of the data source name")
	if says(t, err, "UNAUTHORIZED"); strings.Contains(err.Error(), "wrong-secret") {
		t.Errorf("the error has the password: %v", err)
	}
	reader := open(t, "user=reader")
	ok(t, lockstep.RunTransaction(ctx, reader, nil, func(tx *sql.Tx) error { return errorOf(tx.Exec("SELECT 1")) }))
	var failure *lockstep.Error
	if _, err := reader.Exec("CREATE TABLE forbidden(n)"); !errors.As(err, &failure) || failure.Code != "SQLITE_AUTH" {
		t.Errorf("a reader's write got %v", err)
	}
	says(t, open(t, "ca_file=").Ping(), "certificate")
	config := must(lockstep.ParseDSN(dsn()))
	config.TLS.Certificates = nil
	says(t, openConfig(t, config).Ping(), "no response from")
}
