// Command embedded runs statements in libSQL itself, on the file that its argument names, for
// ../../vectors_test. It reads a JSON array of statements. It prints an array that has, for each
// of them, its rows or the text of its error.
package main

import (
	"database/sql"
	"encoding/json"
	"log"
	"os"

	_ "github.com/tursodatabase/go-libsql"
)

func query(db *sql.DB, statement string) ([][]any, error) {
	rows, err := db.Query(statement)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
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

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	var statements []string
	must(json.NewDecoder(os.Stdin).Decode(&statements))
	db, err := sql.Open("libsql", "file:"+os.Args[1])
	must(err)
	db.SetMaxOpenConns(1)
	results := make([]any, len(statements))
	for i, statement := range statements {
		if results[i], err = query(db, statement); err != nil {
			results[i] = err.Error()
		}
	}
	must(db.Close())
	must(json.NewEncoder(os.Stdout).Encode(results))
}
