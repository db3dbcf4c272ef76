// A program without retry code that repeats one shape of transaction with the Go driver. It runs
// the statements of ../worker.py, and ../workers.py has its protocol.
//
// Usage: go_worker ADDRESSES SHAPE PAUSE THINK
package main

import (
	"bufio"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	"lockstep"
)

type event struct {
	Token     string  `json:"token"`
	Seconds   float64 `json:"seconds"`
	Order     []any   `json:"order,omitempty"`
	Error     string  `json:"error,omitempty"`
	IsUnknown bool    `json:"is_unknown,omitempty"`
	IsTorn    bool    `json:"is_torn,omitempty"`
}

type querier interface {
	QueryRow(query string, values ...any) *sql.Row
}

// A shape without a lock runs outside a transaction, and gets no tx.
type shape struct {
	lock string
	run  func(tx *sql.Tx, e *event) error
}

var longestPause, longestThink float64

var shapes = map[string]shape{
	"auto":      {},
	"insert":    {"immediate", insert(false)},
	"stamped":   {"immediate", insert(true)},
	"counter":   {"immediate", counter("shared")},
	"deferred":  {"deferred", counter("deferred")},
	"contended": {"deferred", counter("shared")},
	"blind":     {"immediate", blind},
	"report":    {"deferred", readTwice("SELECT max(id) FROM orders")},
	"lookup":    {"deferred", readTwice("SELECT n FROM counters WHERE name = 'fixed'")},
	"poll":      {"immediate", poll},
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func upTo(seconds float64) time.Duration {
	return time.Duration(rand.Float64() * seconds * float64(time.Second))
}

func order(db querier, e *event, isStamped bool) error {
	const statement = "INSERT INTO orders(token) VALUES (?) RETURNING id"
	var id int64
	var made, code string
	if isStamped {
		e.Order = []any{&id, &made, &code}
		return db.QueryRow(statement+", made, code", e.Token).Scan(e.Order...)
	}
	e.Order = []any{&id}
	return db.QueryRow(statement, e.Token).Scan(e.Order...)
}

func insert(isStamped bool) func(*sql.Tx, *event) error {
	return func(tx *sql.Tx, e *event) error {
		if err := order(tx, e, isStamped); err != nil {
			return err
		}
		time.Sleep(upTo(longestPause))
		_, err := tx.Exec("INSERT INTO jobs(order_id, token) VALUES (?, ?)", e.Order[0], e.Token)
		return err
	}
}

func counter(name string) func(*sql.Tx, *event) error {
	return func(tx *sql.Tx, e *event) error {
		var count int64
		if err := tx.QueryRow("SELECT n FROM counters WHERE name = ?", name).Scan(&count); err != nil {
			return err
		}
		if _, err := tx.Exec("UPDATE counters SET n = ? WHERE name = ?", count+1, name); err != nil {
			return err
		}
		err := order(tx, e, false)
		time.Sleep(upTo(longestPause))
		return err
	}
}

func blind(tx *sql.Tx, _ *event) error {
	_, err := tx.Exec("UPDATE counters SET n = n + 1 WHERE name = 'shared'")
	time.Sleep(upTo(longestPause))
	return err
}

func readTwice(query string) func(*sql.Tx, *event) error {
	return func(tx *sql.Tx, e *event) error {
		var first, second sql.NullInt64
		if err := tx.QueryRow(query).Scan(&first); err != nil {
			return err
		}
		time.Sleep(upTo(longestPause))
		err := tx.QueryRow(query).Scan(&second)
		e.IsTorn = err == nil && first != second
		return err
	}
}

func poll(tx *sql.Tx, _ *event) error {
	err := tx.QueryRow("SELECT id FROM queue LIMIT 3").Scan(new(int64))
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	return err
}

func attempt(db *sql.DB, s shape, e *event) error {
	if s.lock == "" {
		return order(db, e, false)
	}
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := s.run(tx, e); err != nil {
		return err
	}
	return tx.Commit()
}

// runRound opens the database again, so that the driver looks for the leader as a new process does.
func runRound(source string, s shape, prefix string, lines <-chan string) []event {
	db := must(sql.Open("lockstep", source))
	defer db.Close()
	must(db.Exec("SELECT 1 FROM counters"))
	fmt.Println()
	events := []event{}
	for {
		select {
		case <-lines:
			return events
		case <-time.After(upTo(longestThink)):
		}
		e := event{Token: fmt.Sprintf("%s-%d", prefix, len(events))}
		began := time.Now()
		if err := attempt(db, s, &e); err != nil {
			e.Error, e.IsUnknown = err.Error(), errors.Is(err, lockstep.ErrOutcomeUnknown)
		}
		e.Seconds = time.Since(began).Seconds()
		events = append(events, e)
	}
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: go_worker ADDRESSES SHAPE PAUSE THINK")
	}
	s, isKnown := shapes[os.Args[2]]
	if !isKnown {
		log.Fatalf("unknown shape %q", os.Args[2])
	}
	longestPause = must(strconv.ParseFloat(os.Args[3], 64))
	longestThink = must(strconv.ParseFloat(os.Args[4], 64))
	source := os.Args[1] + "?foreign_keys=on"
	if s.lock != "" {
		source += "&txlock=" + s.lock
	}
	lines := make(chan string)
	go func() {
		defer close(lines)
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			lines <- input.Text()
		}
	}()
	for prefix := range lines {
		fmt.Println(string(must(json.Marshal(runRound(source, s, prefix, lines)))))
	}
}
