// Prints what mattn/go-sqlite3 returns for types, metadata, errors, cancellation and transactions.
// tests/deploy/library_drivers_test runs it on a file and on the SQLite library.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	db := must(sql.Open("sqlite3", "file:app.db?_foreign_keys=on&_journal_mode=WAL&_txlock=immediate"))
	defer db.Close()
	must(db.Exec(`CREATE TABLE item (id INTEGER PRIMARY KEY, value UNIQUE, day DATETIME, parent REFERENCES item);
		CREATE INDEX by_day ON item (day)`))
	insert := must(db.Prepare("INSERT INTO item (value, day) VALUES (:value, :day)"))
	for _, value := range []any{math.MinInt64, math.Pi, "Zoë\x00📚", "", []byte{0, 255}, []byte{}, nil} {
		result := must(insert.Exec(sql.Named("day", time.Unix(1e9, 5).UTC()), sql.Named("value", value)))
		fmt.Println(must(result.LastInsertId()), must(result.RowsAffected()))
	}
	for _, text := range []string{"UPDATE item SET value = 1", "UPDATE item SET parent = 99", "SELECT * FROM missing"} {
		_, err := db.Exec(text)
		fmt.Printf("%#v\n", err)
	}
	for _, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
		tx := must(db.Begin())
		must(tx.Stmt(insert).Exec("in a transaction", nil))
		var count int
		err := db.QueryRow("SELECT count(*) FROM item").Scan(&count)
		fmt.Println(count, err, end(tx))
	}

	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	_, err := db.ExecContext(ctx, `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n)
		INSERT INTO item (value) SELECT count(*) FROM n`)
	fmt.Println(err)

	rows := must(db.Query("SELECT value, day FROM item ORDER BY id"))
	for _, column := range must(rows.ColumnTypes()) {
		fmt.Println(column.Name(), column.DatabaseTypeName())
	}
	for rows.Next() {
		var value, day any
		err := rows.Scan(&value, &day)
		fmt.Printf("%#v %#v %v\n", value, day, err)
	}
	fmt.Println(rows.Err())
}
