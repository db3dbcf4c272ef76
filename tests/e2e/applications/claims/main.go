// The program of orders.py with the Go driver. Its arguments are the numbers of workers and orders.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"

	"lockstep"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func execute(conn *sql.Conn, statement string) error {
	_, err := conn.ExecContext(context.Background(), statement)
	return err
}

func inTransaction(conn *sql.Conn, work func() error) {
	for {
		err := execute(conn, "BEGIN IMMEDIATE")
		if err == nil {
			err = work()
		}
		if err == nil {
			err = execute(conn, "COMMIT")
		}
		if !errors.Is(err, lockstep.ErrRetryable) {
			must(0, err)
			return
		}
		fmt.Println("retry")
		_ = execute(conn, "ROLLBACK") // The transaction may have ended already.
	}
}

func placeOrders(db *sql.DB, worker, orders int) (tokens []string) {
	ctx := context.Background()
	conn := must(db.Conn(ctx))
	defer conn.Close()
	must(conn.ExecContext(ctx, "SELECT n + ? FROM total", worker)) // This tells the workers apart.
	for range orders {
		var token string
		inTransaction(conn, func() error {
			const insert = "INSERT INTO orders VALUES (?, random() || strftime(' %f')) RETURNING token"
			if err := conn.QueryRowContext(ctx, insert, worker).Scan(&token); err != nil {
				return err
			}
			return execute(conn, "UPDATE total SET n = n + 1")
		})
		tokens = append(tokens, token)
		inTransaction(conn, func() error { return execute(conn, "DELETE FROM jobs WHERE job") })
	}
	return tokens
}

func expect(db *sql.DB, wanted int, query string, arguments ...any) {
	var got int
	must(0, db.QueryRow(query, arguments...).Scan(&got))
	if got != wanted {
		log.Fatalf("%s %v returned %d instead of %d", query, arguments, got, wanted)
	}
}

func main() {
	workers, orders := must(strconv.Atoi(os.Args[1])), must(strconv.Atoi(os.Args[2]))
	db := must(sql.Open("lockstep", os.Getenv("LOCKSTEP_URLS")))
	must(db.Exec(`CREATE TABLE orders (worker, token); CREATE TABLE jobs (job);
		CREATE TABLE total AS SELECT 0 AS n`))
	seen := make([][]string, workers)
	var group sync.WaitGroup
	for worker := range workers {
		group.Go(func() {
			seen[worker] = placeOrders(db, worker, orders)
		})
	}
	group.Wait()
	for _, tokens := range seen {
		for _, token := range tokens {
			expect(db, 1, "SELECT count(*) FROM orders WHERE token = ?", token)
		}
	}
	expect(db, workers*orders, "SELECT count(*) FROM orders")
	expect(db, workers*orders, "SELECT n FROM total")
}
