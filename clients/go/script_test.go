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
