package main

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"os"
	"strings"
	"time"
)

// How long "impatient" waits for its statement.
const clientTimeout = 200 * time.Millisecond

// executor is a *sql.DB or a *sql.Tx.
type executor interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryRow(query string, args ...any) *sql.Row
}

type session struct {
	db *sql.DB
	tx *sql.Tx // Nil outside a transaction.
}

func insert(ctx context.Context, on executor, query string, args ...any) (int64, error) {
	result, err := on.ExecContext(ctx, query, args...)
	if err != nil {
		return 0, err
	}
	return result.LastInsertId()
}

func (s *session) run(verb, query string) (value int64, err error) {
	var on executor = s.db
	tx := s.tx
	if tx != nil {
		on = tx
	}
	switch verb {
	case "begin":
		s.tx, err = s.db.Begin()
	case "commit":
		s.tx, err = nil, tx.Commit()
	case "rollback":
		s.tx, err = nil, tx.Rollback()
	case "query":
		err = on.QueryRow(query).Scan(&value)
	case "exec":
		value, err = insert(context.Background(), on, query)
	case "impatient":
		ctx, cancel := context.WithTimeout(context.Background(), clientTimeout)
		defer cancel()
		value, err = insert(ctx, on, query)
	default:
		err = fmt.Errorf("unknown command %q", verb)
	}
	return value, err
}

// runSession runs each line of the standard input: begin, commit, rollback, query SQL, exec SQL or
// impatient SQL. The pool has one connection, so a connection that stays broken cannot go unnoticed.
func runSession(db *sql.DB) {
	db.SetMaxOpenConns(1)
	current := session{db: db}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		verb, query, _ := strings.Cut(lines.Text(), " ")
		value, err := current.run(verb, query)
		report(outcome{Value: value}, err)
	}
}
