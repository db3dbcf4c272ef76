// Command failover is the application of ../../drivers_test. It uses a libSQL driver through
// database/sql and never retries. Both drivers register the same name, so a binary has one of them:
// go-libsql with the build tag "native", and otherwise libsql-client-go.
//
//	failover URL session
//	failover URL sql|gorm WORKER...
//
// It prints one JSON object on each line, and exits when its standard input ends.
package main

import (
	"database/sql"
	"encoding/json"
	"log"
	"os"
	"sync"
)

// outcome describes one command of a session, or one write of a worker.
type outcome struct {
	Error  string `json:"error"`
	Value  int64  `json:"value"` // The generated key, or the result of a query.
	Worker string `json:"worker,omitempty"`
	Seq    int64  `json:"seq"`
}

var output sync.Mutex

func report(result outcome, err error) {
	if err != nil {
		result.Error = err.Error()
	}
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal(err)
	}
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: failover URL session | failover URL sql|gorm WORKER...")
	}
	db, err := sql.Open("libsql", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	switch os.Args[2] {
	case "session":
		runSession(db)
	case "sql":
		runWorkers(sqlWriter{db}, os.Args[3:])
	case "gorm":
		runWorkers(newGormWriter(db), os.Args[3:])
	default:
		log.Fatalf("unknown mode %q", os.Args[2])
	}
}
