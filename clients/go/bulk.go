// Runs one statement for many rows in few requests.

package lockstep

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
)

// Execer is a *sql.DB, a *sql.Conn or a *sql.Tx.
type Execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// ExecMany runs one statement for each row of arguments, and returns the number of changed rows.
// Either all rows take effect or none. Outside a transaction it commits, and starts again after a
// conflict or a fault. Inside one, a row that fails leaves the transaction as it was before the call.
func ExecMany(ctx context.Context, db Execer, query string, rows [][]any) (int64, error) {
	done, err := db.ExecContext(ctx, query, bulkRows(rows))
	if err != nil {
		return 0, err
	}
	return done.RowsAffected()
}

// bulkRows passes through database/sql as a single argument.
type bulkRows [][]any

func (c *conn) runMany(ctx context.Context, parsed []statement, rows bulkRows) (err error) {
	if len(parsed) != 1 || parsed[0].verb.mayOpen() || parsed[0].verb.mayEnd() {
		return newError(codeInvalid, "ExecMany takes one statement, which must not begin or end a transaction")
	}
	if len(rows) == 0 {
		return nil
	}
	statements := make([]statement, len(rows)+2)
	for i, row := range rows {
		statements[i+1] = parsed[0]
		if err := bindRow(statements[i+1:i+2], row); err != nil {
			return fmt.Errorf("row %d: %w", i+1, err)
		}
	}
	var answer reply
	first, last := &statements[0], &statements[len(rows)+1]
	if c.inTransaction() {
		// This savepoint neither begins nor ends a transaction, so it counts as an ordinary write.
		first.sql, last.sql = "SAVEPOINT lockstep_many", "RELEASE lockstep_many"
		answer, err = c.runInSavepoint(ctx, statements)
	} else {
		*first, *last = beginStatement("immediate"), statement{sql: "COMMIT", verb: verbCommit}
		err = RetryTx(ctx, nil, func(exclusive *sql.TxOptions) (err error) {
			if exclusive != nil {
				*first = beginStatement("exclusive")
			}
			defer c.rollBack()
			answer, err = c.run(ctx, statements, false)
			return err
		})
	}
	c.result.changes = answer.allChanges
	return err
}

func (c *conn) runInSavepoint(ctx context.Context, statements []statement) (reply, error) {
	answer, err := c.run(ctx, statements, false)
	if err != nil && c.stream.inTransaction {
		// This fails harmlessly if the savepoint was never set, and otherwise only with the transaction.
		c.run(context.WithoutCancel(ctx), []statement{{sql: "ROLLBACK TO lockstep_many"}, statements[len(statements)-1]}, false)
	}
	return answer, err
}

func bindRow(target []statement, row []any) (err error) {
	args := make([]driver.NamedValue, len(row))
	for i, value := range row {
		if named, ok := value.(sql.NamedArg); ok {
			args[i].Name, value = named.Name, named.Value
		}
		args[i].Ordinal = i + 1
		if args[i].Value, err = driver.DefaultParameterConverter.ConvertValue(value); err != nil {
			return fmt.Errorf("argument %d: %w", i+1, err)
		}
	}
	return bind(target, args)
}
