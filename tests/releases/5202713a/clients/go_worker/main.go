// A worker for release 0.7.0 that prefers its own node, polls a queue, and stages rows in a TEMP table.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"

	_ "lockstep"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func logLength() (length int) {
	response := must(http.Get("http://" + os.Args[1] + "/status?key=store.raft.last_log_index"))
	defer response.Body.Close()
	check(json.NewDecoder(response.Body).Decode(&length))
	return length
}

func poll(db *sql.DB) {
	before, job := logLength(), "nothing"
	tx := must(db.Begin())
	err := tx.QueryRow("DELETE FROM jobs WHERE id = (SELECT min(id) FROM jobs) RETURNING name").Scan(&job)
	if !errors.Is(err, sql.ErrNoRows) {
		check(err)
	}
	check(tx.Commit())
	fmt.Println("a poll takes", job, "and writes to the log:", logLength() > before)
}

func enqueue(db *sql.DB) {
	ctx := context.Background()
	conn := must(db.Conn(ctx))
	must(conn.ExecContext(ctx, "CREATE TEMP TABLE staged AS SELECT 'mail' AS name"))
	result := must(conn.ExecContext(ctx, "INSERT INTO jobs(name) SELECT name FROM staged"))
	fmt.Println("counters:", must(result.RowsAffected()), must(result.LastInsertId()))
	must(conn.ExecContext(ctx, "DROP TABLE staged"))
	check(conn.Close())
}

func main() {
	db := must(sql.Open("lockstep", os.Args[1]+"?prefer_first=on&txlock=immediate"))
	must(db.Exec("CREATE TABLE jobs(id INTEGER PRIMARY KEY, name)"))
	poll(db)
	enqueue(db)
	poll(db)
}
