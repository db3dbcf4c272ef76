// The transactions of an ordinary web application. A transfer reads two balances, writes both, and
// appends to an indexed table with generated keys. The pause stands for the network and for the
// application's own work.

package main

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const initialBalance = 1000

// dialect numbers the placeholders for PostgreSQL.
func dialect(text string) string {
	for n := 1; isPostgres() && strings.Contains(text, "?"); n++ {
		text = strings.Replace(text, "?", fmt.Sprint("$", n), 1)
	}
	return text
}

type bank struct {
	db                  *sql.DB
	options             sql.TxOptions
	read, write, record string
}

func newBank() *bank {
	b := &bank{
		db:     open(),
		read:   dialect("SELECT balance FROM accounts WHERE id = ?"),
		write:  dialect("UPDATE accounts SET balance = ? WHERE id = ?"),
		record: dialect("INSERT INTO history(source, target) VALUES(?, ?) RETURNING id"),
	}
	key := "INTEGER PRIMARY KEY"
	if isPostgres() {
		key = "BIGSERIAL PRIMARY KEY"
		b.options.Isolation = sql.LevelSerializable
	}
	execute(b.db,
		"DROP TABLE IF EXISTS accounts", "DROP TABLE IF EXISTS history", "DROP TABLE IF EXISTS events",
		"CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance BIGINT, owner TEXT)",
		"CREATE TABLE history(id "+key+", source INTEGER, target INTEGER)",
		"CREATE INDEX history_source ON history(source)",
		"CREATE TABLE events(id "+key+", name TEXT)",
		fmt.Sprintf("INSERT INTO accounts WITH RECURSIVE k(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM k WHERE i < %d) "+
			"SELECT i, %d, 'owner number ' || i FROM k", *accounts, initialBalance),
		"ANALYZE")
	return b
}

// connect fills the pool, so that the run does not include the start of PostgreSQL's backends.
func (b *bank) connect() {
	for range *clients {
		conn, err := b.db.Conn(context.Background())
		must(err)
		defer conn.Close()
		must(conn.PingContext(context.Background()))
	}
}

func (b *bank) transfer(from, to int) error {
	tx, err := b.db.BeginTx(context.Background(), &b.options)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var source, target, id int64
	for _, step := range []func() error{
		func() error { return tx.QueryRow(b.read, from).Scan(&source) },
		func() error { return tx.QueryRow(b.read, to).Scan(&target) },
		func() error { _, err := tx.Exec(b.write, source-1, from); return err },
		func() error { _, err := tx.Exec(b.write, target+1, to); return err },
		func() error { return tx.QueryRow(b.record, from, to).Scan(&id) },
		tx.Commit,
	} {
		time.Sleep(*pause)
		if err := step(); err != nil {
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

func (b *bank) runClient(phase *atomic.Int32) (result tally) {
	var from, to int
	var err error
	for phase.Load() != over {
		if err == nil {
			from = 1 + rand.IntN(*accounts)
			to = 1 + (from+rand.IntN(*accounts-1))%*accounts
		}
		err = b.transfer(from, to)
		result.add(err, phase.Load() == measuring)
	}
	return result
}

func (b *bank) verify(commits int) {
	var total, rows int
	must(b.db.QueryRow("SELECT CAST(sum(balance) AS BIGINT), (SELECT count(*) FROM history) FROM accounts").Scan(&total, &rows))
	if total != *accounts*initialBalance || rows != commits {
		must(fmt.Errorf("wrong data: the balances of %d accounts add up to %d, and %d commits left %d rows",
			*accounts, total, commits, rows))
	}
}

func runTransfers() figures {
	b := newBank()
	b.connect()
	var phase atomic.Int32
	var group sync.WaitGroup
	tallies := make([]tally, *clients)
	for i := range tallies {
		group.Go(func() { tallies[i] = b.runClient(&phase) })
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
	b.verify(all.commits + all.otherCommits)
	if all.commits == 0 {
		must(fmt.Errorf("no transfer committed in %s; the first client's last error: %v", *duration, tallies[0].lastError))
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
