// A closed loop of clients that run interactive transactions. Every system gets the same statements
// and pauses, and a transaction that fails is run again at once with the same arguments.

package main

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

type workload interface {
	// next chooses the arguments of a transaction, and returns the function that attempts it.
	next() func() error
	// verify ends the program unless the tables show exactly this number of commits.
	verify(commits int)
}

// dialect numbers the placeholders for PostgreSQL.
func dialect(text string) string {
	for n := 1; isPostgres() && strings.Contains(text, "?"); n++ {
		text = strings.Replace(text, "?", fmt.Sprint("$", n), 1)
	}
	return text
}

func generatedKey() string {
	if isPostgres() {
		return "BIGSERIAL PRIMARY KEY"
	}
	return "INTEGER PRIMARY KEY"
}

// forUpdate makes a query lock its rows, without which READ COMMITTED would lose updates.
func forUpdate(query string) string {
	if isPostgres() {
		return query + " FOR UPDATE"
	}
	return query
}

// addUnusedTables gives the schema the size of an application's, which each new connection must parse.
func addUnusedTables(db *sql.DB) {
	for n := range 200 {
		execute(db, fmt.Sprintf("CREATE TABLE IF NOT EXISTS unused%d(id INTEGER PRIMARY KEY, owner INTEGER NOT NULL, "+
			"name VARCHAR(100) UNIQUE, state VARCHAR(20) DEFAULT 'new', price REAL, created TIMESTAMP)", n))
	}
}

// connect fills the pool, so that the run does not include the start of PostgreSQL's backends.
func connect(db *sql.DB) {
	for range *clients {
		conn, err := db.Conn(context.Background())
		must(err)
		defer conn.Close()
		must(conn.PingContext(context.Background()))
	}
}

// transact runs the steps at the default isolation level. It pauses before each, and before COMMIT.
func transact(db *sql.DB, steps ...func(*sql.Tx) error) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, step := range append(steps, (*sql.Tx).Commit) {
		time.Sleep(*pause)
		if err := step(tx); err != nil {
			return err
		}
	}
	return nil
}

// The phases of a run.
const (
	warmingUp = iota
	measuring
	over
)

// tally counts what one client did while the run was measuring, and its commits at other times.
type tally struct {
	commits, retries, otherCommits int
	lastError                      error
}

func (t *tally) add(err error, isMeasured bool) {
	switch {
	case err == nil && isMeasured:
		t.commits++
	case err == nil:
		t.otherCommits++
	case isMeasured:
		t.retries++
		t.lastError = err
	}
}

func runClient(work workload, phase *atomic.Int32) (result tally) {
	var attempt func() error
	var err error
	for phase.Load() != over {
		if err == nil {
			attempt = work.next()
		}
		err = attempt()
		result.add(err, phase.Load() == measuring)
	}
	return result
}

// measure runs the clients for -duration after a warm-up, and then verifies the tables.
func measure(db *sql.DB, work workload) figures {
	execute(db, "DROP TABLE IF EXISTS events", "CREATE TABLE events(id "+generatedKey()+", name TEXT)")
	addUnusedTables(db)
	connect(db)
	var phase atomic.Int32
	var group sync.WaitGroup
	tallies := make([]tally, *clients)
	for i := range tallies {
		group.Go(func() { tallies[i] = runClient(work, &phase) })
	}
	// Lone writes before the queues have filled would be fast, and so many that they decide the median.
	time.Sleep(*duration / 5)
	stopLoneWriter := func() figures { return figures{} }
	if *withLone {
		stopLoneWriter = startLoneWriter()
	}
	serversBefore, clientBefore, began := serverCPU(), ownCPU(), time.Now()
	phase.Store(measuring)
	time.Sleep(*duration)
	phase.Store(over)
	elapsed, client, servers := time.Since(began), ownCPU()-clientBefore, serverCPU()-serversBefore
	result := stopLoneWriter()
	group.Wait()

	var all tally
	for _, each := range tallies {
		all.commits += each.commits
		all.retries += each.retries
		all.otherCommits += each.otherCommits
	}
	work.verify(all.commits + all.otherCommits)
	if all.commits == 0 {
		must(fmt.Errorf("no transaction committed in %s; the first client's last error: %v", *duration, tallies[0].lastError))
	}
	commits := float64(all.commits)
	slowest := slices.MinFunc(tallies, func(a, b tally) int { return a.commits - b.commits })
	result["per_second"] = commits / elapsed.Seconds()
	result["retry_percent"] = 100 * float64(all.retries) / commits
	result["fairness"] = float64(slowest.commits**clients) / commits
	result["server_cpu_us"] = float64(servers.Microseconds()) / commits
	result["client_cpu_us"] = float64(client.Microseconds()) / commits
	return result
}
