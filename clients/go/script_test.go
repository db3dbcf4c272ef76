package lockstep

import (
	"database/sql"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The server commits INSERT statements, and has no leader for any other write.
func serveOnlyInserts(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	switch {
	case r.URL.Path != "/v3/pipeline":
	case strings.Contains(string(body), "UPDATE") || strings.Contains(string(body), "BEGIN"):
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"code":"UNAVAILABLE","message":"no leader"}`)
	default:
		steps := strings.Repeat(`,{"cols":[],"rows":[],"affected_row_count":1}`, strings.Count(string(body), `"sql":`))
		io.WriteString(w, `{"baton":"b","results":[{"response":{"result":{"step_results":[`+strings.TrimPrefix(steps, ",")+`]}}},
			{"response":{"is_autocommit":true}}]}`)
	}
}

// The second statement fails with an unknown outcome at first. Under a new key it could run twice.
func TestScriptWithAnUnknownOutcomeKeepsItsKey(t *testing.T) {
	var keys []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if key := r.Header.Get("Idempotency-Key"); key != "" {
			if keys = append(keys, key); len(keys) == 1 {
				io.WriteString(w, `{"baton":"b","results":[{"response":{"result":{"step_results":[{"cols":[],"rows":[]},null],
					"step_errors":[null,{"code":"OUTCOME_UNKNOWN","message":"no leader"}]}}},{"response":{"is_autocommit":true}}]}`)
				return
			}
		}
		serveOnlyInserts(w, r)
	}))
	db, err := sql.Open("lockstep", server.URL)
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.Exec("SELECT 1; INSERT INTO t VALUES(1)")
	db.Close()
	if server.Close(); err != nil || len(keys) != 2 || keys[0] != keys[1] {
		t.Errorf("got the keys %q and the error %v", keys, err)
	}
}

func TestScriptThatHasCommittedIsNotRetryable(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(serveOnlyInserts))
	defer server.Close()
	db, err := sql.Open("lockstep", server.URL+"?timeout=300ms")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	const transaction = "BEGIN; UPDATE t SET x = 2; COMMIT"
	if _, err := db.Exec(transaction); !errors.Is(err, ErrRetryable) {
		t.Errorf("without an earlier commit: %v", err)
	}
	_, err = db.Exec("INSERT INTO t VALUES(1); " + transaction)
	var failure *Error
	if errors.Is(err, ErrRetryable) || !errors.As(err, &failure) || failure.Code != codePartly {
		t.Errorf("after a commit: %v", err)
	}
}
