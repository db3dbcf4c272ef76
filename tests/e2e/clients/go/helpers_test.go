// Tests of clients/go against a cluster. ../go_driver_test starts one and sets these variables:
//
//	LOCKSTEP_URLS     the nodes
//	LOCKSTEP_OPTIONS  options for the DSN, such as credentials
//	LOCKSTEP_NODES    the URL that kills, freezes and restarts real nodes
//
// The tests named TestFailover... get a cluster of their own, with the default timeouts.
// The tests named TestSim... also pass under the faults of lockstep-sim test.
package drivertests

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep"
)

var ctx = context.Background()

// patience bounds every wait, generously, because the machine may be busy.
const patience = 90 * time.Second

func dsn(options ...string) string {
	return os.Getenv("LOCKSTEP_URLS") + "?timeout=90s&" + os.Getenv("LOCKSTEP_OPTIONS") + "&" + strings.Join(options, "&")
}

func open(t *testing.T, options ...string) *sql.DB {
	t.Helper()
	checkWriterAtEnd(t)
	db := must(sql.Open("lockstep", dsn(options...)))
	t.Cleanup(func() { db.Close() })
	return db
}

func openConfig(t *testing.T, config lockstep.Config) *sql.DB {
	checkWriterAtEnd(t)
	db := sql.OpenDB(must(lockstep.NewConnector(config)))
	t.Cleanup(func() { db.Close() })
	return db
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func is(t *testing.T, err, wanted error) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Fatalf("got the error %q, want %q", fmt.Sprint(err), wanted)
	}
}

func says(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Fatalf("got the error %q, want one with %q", fmt.Sprint(err), part)
	}
}

func errorOf[T any](_ T, err error) error { return err }

type session interface {
	lockstep.Execer
	QueryContext(context.Context, string, ...any) (*sql.Rows, error)
}

func run(t *testing.T, db session, text string, args ...any) sql.Result {
	t.Helper()
	result, err := db.ExecContext(ctx, text, args...)
	ok(t, err)
	return result
}

// read returns the rows as text: "1|a 2|b".
func read(t *testing.T, db session, text string, args ...any) string {
	t.Helper()
	rows, err := db.QueryContext(ctx, text, args...)
	ok(t, err)
	defer rows.Close()
	var lines []string
	for rows.Next() {
		targets := make([]any, len(must(rows.Columns())))
		for i := range targets {
			targets[i] = new(any)
		}
		ok(t, rows.Scan(targets...))
		var cells []string
		for _, target := range targets {
			cells = append(cells, fmt.Sprint(*target.(*any)))
		}
		lines = append(lines, strings.Join(cells, "|"))
	}
	ok(t, rows.Err())
	return strings.Join(lines, " ")
}

func expect(t *testing.T, db session, text, wanted string, args ...any) {
	t.Helper()
	if got := read(t, db, text, args...); got != wanted {
		t.Fatalf("%s: got %q, want %q", text, got, wanted)
	}
}

// writerIsFree fails if another transaction holds the writer. The nodes have no idle timeout, so
// they do not free it by themselves.
func writerIsFree(t *testing.T) {
	t.Helper()
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	db := must(sql.Open("lockstep", dsn()))
	defer db.Close()
	if _, err := db.ExecContext(limited, "BEGIN EXCLUSIVE; COMMIT"); err != nil {
		t.Fatal("another transaction still holds the writer:", err)
	}
}

var checkedTests sync.Map

// checkWriterAtEnd fails a test that leaves the writer held after it has closed its pools. The next
// test would otherwise be the one that hangs.
func checkWriterAtEnd(t *testing.T) {
	if os.Getenv("LOCKSTEP_NODES") == "" || strings.HasPrefix(t.Name(), "TestFailover") {
		return
	}
	topLevel, _, _ := strings.Cut(t.Name(), "/")
	if _, isChecked := checkedTests.LoadOrStore(topLevel, true); !isChecked {
		t.Cleanup(func() {
			checkedTests.Delete(topLevel)
			writerIsFree(t)
		})
	}
}

func waitUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timed out waiting for", what)
		}
	}
}

// control asks the harness for an action on the real nodes, and returns its response.
func control(t *testing.T, action string) string {
	t.Helper()
	if os.Getenv("LOCKSTEP_NODES") == "" {
		t.Fatal("this test needs the real nodes of go_driver_test")
	}
	response := must(http.Post(os.Getenv("LOCKSTEP_NODES")+"/"+action, "", nil))
	defer response.Body.Close()
	body := string(must(io.ReadAll(response.Body)))
	if response.StatusCode != 200 {
		t.Fatalf("%s failed: %s", action, body)
	}
	return body
}
