// Command transfers is the client of the case "postgres" of ci/measure. It prints one JSON object.
//
//	transfers [flags] transfers   interactive transactions through database/sql (transfers.go)
//	transfers [flags] orders      the same with orders, items and contended stocks (orders.go)
//	transfers [flags] lone        single writes, until its input ends (lone.go)
//	transfers [flags] batch       Hrana batches of 1,000 inserts (batch.go)
//
// The exit code is 1 if the run failed or left wrong data, and 2 for wrong arguments.
package main

import (
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/tursodatabase/libsql-client-go/libsql"

	_ "lockstep"
)

var (
	url        = flag.String("url", "", "http://HOST:PORT of a Lockstep node, or a postgres:// URL")
	driver     = flag.String("driver", "libsql", "the driver for a Lockstep node: libsql or lockstep")
	duration   = flag.Duration("duration", 5*time.Second, "length of the run")
	clients    = flag.Int("clients", 1, "concurrent clients")
	pause      = flag.Duration("pause", 0, "pause before each statement and before COMMIT")
	accounts   = flag.Int("accounts", 100000, "rows among which a transfer chooses two")
	withLone   = flag.Bool("lone", false, "also measure single writes, from another process")
	serverPids = flag.String("server-pids", "", "server processes, separated by spaces, whose CPU time is reported")
)

type figures map[string]float64

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "transfers:", err)
		os.Exit(1)
	}
}

func isPostgres() bool { return strings.HasPrefix(*url, "postgres:") }

// open returns a pool that keeps a connection for every client.
func open() *sql.DB {
	transport := http.DefaultTransport.(*http.Transport)
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 2**clients, 2**clients
	name := *driver
	if isPostgres() {
		name = "pgx"
	}
	db, err := sql.Open(name, *url)
	must(err)
	db.SetMaxIdleConns(*clients)
	return db
}

func execute(db *sql.DB, statements ...string) {
	for _, statement := range statements {
		_, err := db.Exec(statement)
		must(err)
	}
}

// medianMicroseconds needs at least one element.
func medianMicroseconds(times []time.Duration) float64 {
	slices.Sort(times)
	return float64(times[(len(times)-1)/2].Microseconds())
}

func main() {
	flag.Parse()
	run := map[string]func() figures{
		"transfers": runTransfers, "orders": runOrders, "lone": runLoneWrites, "batch": runBatches,
	}[flag.Arg(0)]
	if run == nil || flag.NArg() != 1 || *url == "" || *clients < 1 || *accounts < 2 || *duration <= 0 {
		fmt.Fprintln(os.Stderr, "usage: transfers -url URL [flags] transfers|orders|lone|batch")
		flag.PrintDefaults()
		os.Exit(2)
	}
	must(json.NewEncoder(os.Stdout).Encode(run()))
}
