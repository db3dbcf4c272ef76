// The checkout of a shop, as an ORM sends it. A transaction takes from one of 100 stocks, inserts an
// order, its items and an audit row, all with generated keys, and reads the items back.

package main

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"lockstep"
)

const (
	stocks       = 100
	initialStock = 1_000_000_000
)

// quantities has one element for each item of an order.
type quantities [3]int

type shop struct {
	db                                            *sql.DB
	take, addOrder, addItems, addAudit, readItems string
}

// newShop runs no ANALYZE. With statistics of such small tables PostgreSQL would scan them.
func newShop() *shop {
	if !isPostgres() {
		*url += "?foreign_keys=on" // PostgreSQL always enforces them.
	}
	s := &shop{
		db:        open(),
		take:      dialect("UPDATE stocks SET quantity = quantity - ? WHERE id = ?"),
		addOrder:  dialect("INSERT INTO orders(stock_id) VALUES(?) RETURNING id"),
		addItems:  dialect("INSERT INTO order_items(order_id, quantity) VALUES(?, ?), (?, ?), (?, ?)"),
		addAudit:  dialect("INSERT INTO audit(order_id, action) VALUES(?, 'placed')"),
		readItems: dialect("SELECT id, quantity FROM order_items WHERE order_id = ? ORDER BY id"),
	}
	key, created := "id "+generatedKey(), "created TIMESTAMP DEFAULT CURRENT_TIMESTAMP"
	execute(s.db,
		"DROP TABLE IF EXISTS audit", "DROP TABLE IF EXISTS order_items",
		"DROP TABLE IF EXISTS orders", "DROP TABLE IF EXISTS stocks",
		"CREATE TABLE stocks(id INTEGER PRIMARY KEY, quantity BIGINT)",
		"CREATE TABLE orders("+key+", stock_id INTEGER, "+created+")",
		"CREATE TABLE order_items("+key+", order_id BIGINT REFERENCES orders(id), quantity INTEGER)",
		"CREATE INDEX order_items_order ON order_items(order_id)",
		"CREATE TABLE audit("+key+", order_id BIGINT, action TEXT, "+created+")",
		fmt.Sprintf("INSERT INTO stocks WITH RECURSIVE k(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM k WHERE i < %d) "+
			"SELECT i, %d FROM k", stocks, initialStock))
	return s
}

// isConflict matches PostgreSQL's serialization failure and deadlock, and Lockstep's retryable errors.
func isConflict(err error) bool {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failure.Code == "40001" || failure.Code == "40P01"
	}
	return errors.Is(err, lockstep.ErrRetryable)
}

func (s *shop) next() func() error {
	stock, items := 1+rand.IntN(stocks), quantities{1 + rand.IntN(9), 1 + rand.IntN(9), 1 + rand.IntN(9)}
	return func() error {
		err := s.order(stock, items)
		if !isConflict(err) {
			must(err)
		}
		return err
	}
}

func (s *shop) order(stock int, items quantities) error {
	var id int64
	return transact(s.db,
		func(tx *sql.Tx) error { _, err := tx.Exec(s.take, items[0]+items[1]+items[2], stock); return err },
		func(tx *sql.Tx) error { return tx.QueryRow(s.addOrder, stock).Scan(&id) },
		func(tx *sql.Tx) error {
			_, err := tx.Exec(s.addItems, id, items[0], id, items[1], id, items[2])
			return err
		},
		func(tx *sql.Tx) error { _, err := tx.Exec(s.addAudit, id); return err },
		func(tx *sql.Tx) error { return s.readBack(tx, id, items) })
}

func (s *shop) readBack(tx *sql.Tx, order int64, items quantities) error {
	rows, err := tx.Query(s.readItems, order)
	if err != nil {
		return err
	}
	defer rows.Close()
	var found []int
	for rows.Next() {
		var id, quantity int
		must(rows.Scan(&id, &quantity))
		found = append(found, quantity)
	}
	if rows.Err() == nil && !slices.Equal(found, items[:]) {
		return fmt.Errorf("wrong data: order %d was given the quantities %v and has %v", order, items, found)
	}
	return rows.Err()
}

func (s *shop) verify(commits int) {
	for _, check := range []struct {
		what, query string
		expected    int
	}{
		{"orders", "orders WHERE created IS NOT NULL", commits},
		{"items", "order_items", commits * len(quantities{})},
		{"audit rows", "audit", commits},
		{"audited orders", "orders WHERE id IN (SELECT order_id FROM audit)", commits},
		{"orders with three items", "orders WHERE id IN (SELECT order_id FROM order_items GROUP BY order_id HAVING count(*) = 3)", commits},
		{"stocks that lack exactly what was ordered", fmt.Sprintf("stocks s LEFT JOIN (SELECT stock_id, sum(quantity) AS taken "+
			"FROM orders o JOIN order_items ON order_id = o.id GROUP BY stock_id) t ON stock_id = s.id "+
			"WHERE s.quantity + coalesce(taken, 0) = %d", initialStock), stocks},
	} {
		var count int
		must(s.db.QueryRow("SELECT count(*) FROM " + check.query).Scan(&count))
		if count != check.expected {
			must(fmt.Errorf("wrong data: %d commits left %d %s, expected %d", commits, count, check.what, check.expected))
		}
	}
}

func runOrders() figures {
	s := newShop()
	return measure(s.db, s)
}
