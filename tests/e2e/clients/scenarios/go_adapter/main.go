// Lets the scenarios use the Go driver, on one sql.Conn. adapters.py describes the protocol.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"

	"lockstep"
)

// target is a sql.Conn or a sql.Tx.
type target interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}

var (
	db   *sql.DB
	conn *sql.Conn
	tx   *sql.Tx
)

func current() target {
	if tx != nil {
		return tx
	}
	return conn
}

// connect sends no request, as in the other clients.
func connect(options map[string]any) (err error) {
	dsn := fmt.Sprintf("%v?timeout=%vs&node_timeout=%vs", options["addresses"], options["timeout"], options["node_timeout"])
	if options["foreign_keys"] == true {
		dsn += "&foreign_keys=on"
	}
	if options["prefer_first"] == true {
		dsn += "&prefer_first=true"
	}
	conn = nil
	db, err = sql.Open("lockstep", dsn)
	return err
}

func disconnect() error {
	err := end((*sql.Tx).Rollback)
	if conn != nil {
		err = errors.Join(err, conn.Close())
	}
	conn = nil
	return errors.Join(err, db.Close())
}

func query(ctx context.Context, on target, text string) (any, error) {
	rows, err := on.QueryContext(ctx, text)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, _ := rows.Columns()
	all := [][]any{}
	for rows.Next() {
		row := make([]any, len(columns))
		for i := range row {
			row[i] = new(any)
		}
		if err := rows.Scan(row...); err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

func runEach(ctx context.Context, on target, statements any) error {
	for _, text := range statements.([]any) {
		if _, err := query(ctx, on, text.(string)); err != nil {
			return err
		}
	}
	return nil
}

func end(how func(*sql.Tx) error) error {
	ending := tx
	if tx = nil; ending == nil {
		return nil
	}
	return how(ending)
}

func run(ctx context.Context, command string, argument any) (value any, err error) {
	switch {
	case command == "connect":
		return nil, connect(argument.(map[string]any))
	case command == "close":
		return nil, disconnect()
	case conn == nil:
		if conn, err = db.Conn(ctx); err != nil {
			return nil, err
		}
	}
	text, _ := argument.(string)
	switch command {
	case "sql":
		return query(ctx, current(), text)
	case "key", "script":
		result, err := current().ExecContext(ctx, text)
		if err != nil {
			return nil, err
		}
		return result.LastInsertId()
	case "begin":
		tx, err = conn.BeginTx(context.Background(), nil)
		return nil, err
	case "commit":
		return nil, end((*sql.Tx).Commit)
	case "rollback":
		return nil, end((*sql.Tx).Rollback)
	case "transaction", "batch":
		return nil, lockstep.RunTransaction(ctx, conn, nil, func(own *sql.Tx) error { return runEach(ctx, own, argument) })
	case "retry":
		return nil, lockstep.Retry(ctx, func() error {
			own, err := conn.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			defer own.Rollback()
			if err := runEach(ctx, own, argument); err != nil {
				return err
			}
			return own.Commit()
		})
	}
	panic("unknown command " + command)
}

func describe(err error) map[string]any {
	kind, code := "error", ""
	switch {
	case errors.Is(err, lockstep.ErrRetryable):
		kind = "retryable"
	case errors.Is(err, context.Canceled):
		kind = "cancelled"
	case errors.Is(err, lockstep.ErrOutcomeUnknown):
		kind = "unknown"
	}
	if failure := (*lockstep.Error)(nil); errors.As(err, &failure) {
		code = failure.Code
	}
	return map[string]any{"kind": kind, "code": code, "message": err.Error()}
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for line := [2]any{}; input.Decode(&line) == nil; line = [2]any{} {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		value, err := run(ctx, line[0].(string), line[1])
		stop()
		reply := map[string]any{"value": value}
		if err != nil {
			reply = describe(err)
		}
		if err := output.Encode(reply); err != nil {
			panic(err)
		}
	}
}
