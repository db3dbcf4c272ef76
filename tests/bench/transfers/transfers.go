// The transactions of an ordinary web application. A transfer reads two balances, writes both, and
// appends to an indexed table with generated keys. The pause stands for the network and for the
// application's own work.

package main

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
)

const initialBalance = 1000

type bank struct {
	db                  *sql.DB
	read, write, record string
}

func newBank() *bank {
	b := &bank{
		db:     open(),
		read:   dialect(forUpdate("SELECT balance FROM accounts WHERE id = ?")),
		write:  dialect("UPDATE accounts SET balance = ? WHERE id = ?"),
		record: dialect("INSERT INTO history(source, target) VALUES(?, ?) RETURNING id"),
	}
	execute(b.db,
		"DROP TABLE IF EXISTS accounts", "DROP TABLE IF EXISTS history",
		"CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance BIGINT, owner TEXT)",
		"CREATE TABLE history(id "+generatedKey()+", source INTEGER, target INTEGER)",
		"CREATE INDEX history_source ON history(source)",
		fmt.Sprintf("INSERT INTO accounts WITH RECURSIVE k(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM k WHERE i < %d) "+
			"SELECT i, %d, 'owner number ' || i FROM k", *accounts, initialBalance),
		"ANALYZE accounts")
	return b
}

func (b *bank) next() func() error {
	from := 1 + rand.IntN(*accounts)
	to := 1 + (from+rand.IntN(*accounts-1))%*accounts
	// Locks that are taken in one order cannot deadlock.
	return func() error { return b.transfer(min(from, to), max(from, to)) }
}

func (b *bank) transfer(from, to int) error {
	var source, target, id int64
	return transact(b.db,
		func(tx *sql.Tx) error { return tx.QueryRow(b.read, from).Scan(&source) },
		func(tx *sql.Tx) error { return tx.QueryRow(b.read, to).Scan(&target) },
		func(tx *sql.Tx) error { _, err := tx.Exec(b.write, source-1, from); return err },
		func(tx *sql.Tx) error { _, err := tx.Exec(b.write, target+1, to); return err },
		func(tx *sql.Tx) error { return tx.QueryRow(b.record, from, to).Scan(&id) })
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
	return measure(b.db, b)
}
