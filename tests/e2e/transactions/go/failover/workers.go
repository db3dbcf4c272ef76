package main

import (
	"context"
	"database/sql"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// A worker pauses before each statement, so that a fault is likely to meet an open transaction.
func think() { time.Sleep(10 * time.Millisecond) }

// writer adds a row to the table events, and returns its generated key.
type writer interface {
	// transact also reads the worker's row of the table counters, and increments it.
	transact(worker string, seq int64) (int64, error)
	autocommit(worker string, seq int64) (int64, error)
}

const insertEvent = "INSERT INTO events(worker, seq) VALUES(?, ?)"

type sqlWriter struct{ db *sql.DB }

func (w sqlWriter) autocommit(worker string, seq int64) (int64, error) {
	return insert(context.Background(), w.db, insertEvent, worker, seq)
}

func (w sqlWriter) transact(worker string, seq int64) (int64, error) {
	tx, err := w.db.Begin()
	if err != nil {
		return 0, err
	}
	defer tx.Rollback()
	var n int64
	if err := tx.QueryRow("SELECT n FROM counters WHERE worker = ?", worker).Scan(&n); err != nil {
		return 0, err
	}
	think()
	id, err := insert(context.Background(), tx, insertEvent, worker, seq)
	if err != nil {
		return 0, err
	}
	think()
	if _, err := tx.Exec("UPDATE counters SET n = ? WHERE worker = ?", n+1, worker); err != nil {
		return 0, err
	}
	think()
	return id, tx.Commit()
}

// runWorkers writes until the standard input ends. Even sequence numbers are transactions.
func runWorkers(w writer, workers []string) {
	var stopping atomic.Bool
	var group sync.WaitGroup
	for _, worker := range workers {
		group.Go(func() {
			for seq := int64(0); !stopping.Load(); seq++ {
				think()
				write := w.transact
				if seq%2 == 1 {
					write = w.autocommit
				}
				id, err := write(worker, seq)
				report(outcome{Value: id, Worker: worker, Seq: seq}, err)
			}
		})
	}
	io.Copy(io.Discard, os.Stdin)
	stopping.Store(true)
	group.Wait()
}
