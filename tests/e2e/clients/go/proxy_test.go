// Faults at exact requests, made by a proxy between the driver and the nodes.

package drivertests

import (
	"bytes"
	"context"
	"database/sql"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep"
)

type fault int

const (
	none fault = iota
	loseRequest
	loseResponse
	cutResponse  // The connection breaks after 500 KB of the response.
	holdResponse // Until the client disconnects.
	goSilent     // The request is executed, and then its node responds to nothing until `silent` is cleared.
	delayRequest // The connection breaks, and the request arrives when `late` is called.
	refuse       // The transaction is rolled back instead of committed, and the response reports a conflict.
	timeOut      // The same, but the response reports a time limit.
)

// proxy stands before every node.
type proxy struct {
	sync.Mutex
	part   string // The next `times` requests with this text meet the fault.
	fault  fault
	times  int
	late   func()
	before func()       // Called before a request or its response is lost.
	silent atomic.Value // The address of a node.
	held   chan struct{}
	// If set, it sees each request first, and returns true if it has responded itself.
	intercept func(w http.ResponseWriter, r *http.Request, body string) bool
	requests  []string // The node's address, the body, the read level and the position of each request.
}

func (p *proxy) arm(f fault, part string, times int) {
	p.Lock()
	defer p.Unlock()
	p.fault, p.part, p.times, p.requests, p.before = f, part, times, nil, func() {}
}

func (p *proxy) armWith(f fault, part string, before func()) {
	p.arm(f, part, 1)
	p.Lock()
	defer p.Unlock()
	p.before = before
}

func (p *proxy) interceptWith(intercept func(http.ResponseWriter, *http.Request, string) bool) {
	p.Lock()
	defer p.Unlock()
	p.intercept = intercept
}

// seen returns the requests since the last call of arm that contain this text.
func (p *proxy) seen(part string) (found []string) {
	p.Lock()
	defer p.Unlock()
	for _, request := range p.requests {
		if strings.Contains(request, part) {
			found = append(found, request)
		}
	}
	return found
}

func (p *proxy) forward(client *http.Transport, address string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if p.silent.Load() == address {
			<-r.Context().Done()
			return
		}
		p.Lock()
		hit, before, intercept := none, p.before, p.intercept
		level := r.Header.Get("X-Lockstep-Read-Level") + "@" + r.Header.Get("X-Lockstep-Position")
		if p.requests = append(p.requests, address+" "+string(body)+" "+level); p.times > 0 && bytes.Contains(body, []byte(p.part)) {
			hit, p.times = p.fault, p.times-1
		}
		if hit == delayRequest {
			late := must(http.NewRequest(r.Method, "https://"+address+r.URL.Path, bytes.NewReader(body)))
			late.Header = r.Header.Clone()
			p.late = func() { must(client.RoundTrip(late)).Body.Close() }
		}
		p.Unlock()
		if hit == none && intercept != nil && intercept(w, r, string(body)) {
			return
		}
		if hit == loseRequest || hit == delayRequest {
			before()
			panic(http.ErrAbortHandler)
		}
		if hit == refuse || hit == timeOut {
			body = bytes.Replace(body, []byte(`"COMMIT"`), []byte(`"ROLLBACK"`), 1)
			r.Header.Del("Idempotency-Key")
		}
		request := must(http.NewRequestWithContext(r.Context(), r.Method, "https://"+address+r.RequestURI, bytes.NewReader(body)))
		request.Header = r.Header
		response, err := client.RoundTrip(request)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		defer response.Body.Close()
		switch hit {
		case goSilent:
			p.silent.Store(address)
			<-r.Context().Done()
		case holdResponse:
			p.held <- struct{}{}
			<-r.Context().Done()
		case refuse, timeOut:
			code := map[fault]string{refuse: "SQLITE_BUSY_SNAPSHOT", timeOut: "TRANSACTION_TIMEOUT"}[hit]
			io.WriteString(w, `{"baton":null,"results":[{"error":{"message":"rolled back","code":"`+code+`"}},{"response":{"is_autocommit":true}}]}`)
		case loseResponse:
			before()
			panic(http.ErrAbortHandler)
		case cutResponse:
			io.CopyN(w, response.Body, 500_000)
			panic(http.ErrAbortHandler)
		default:
			maps.Copy(w.Header(), response.Header)
			w.Header().Del("Content-Length")
			w.WriteHeader(response.StatusCode)
			w.(http.Flusher).Flush() // The body is then sent in chunks.
			io.Copy(w, response.Body)
		}
	}
}

func proxiedConfig(t *testing.T, options ...string) (lockstep.Config, *proxy) {
	p := &proxy{held: make(chan struct{}, 1)}
	config := must(lockstep.ParseDSN(dsn(options...)))
	client := &http.Transport{TLSClientConfig: config.TLS}
	t.Cleanup(client.CloseIdleConnections)
	for i, address := range config.Addresses {
		server := httptest.NewServer(p.forward(client, address))
		t.Cleanup(server.Close)
		config.Addresses[i] = server.Listener.Addr().String()
	}
	config.TLS = nil
	return config, p
}

func openProxied(t *testing.T, options ...string) (*sql.DB, *proxy) {
	config, p := proxiedConfig(t, options...)
	db := openConfig(t, config)
	db.SetMaxOpenConns(1)
	ok(t, db.Ping())
	return db, p
}

func TestRequestsAreFewAndGoToTheLeader(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE few(n)")
	for range 2 {
		control(t, "transfer")
		// The first round has to find the new leader. On a busy machine a lookup may also miss it.
		waitUntil(t, "three requests, all to the leader", func() bool {
			leader := control(t, "find/leader")
			p.arm(none, "", 0)
			ok(t, must(db.Begin()).Commit())
			tx := must(db.Begin())
			run(t, tx, "INSERT INTO few VALUES(1)")
			ok(t, tx.Commit())
			ok(t, errorOf(lockstep.ExecMany(ctx, db, "INSERT INTO few VALUES(?)", [][]any{{2}, {3}})))
			return len(p.seen("")) == 3 && len(p.seen(leader+" ")) == 3
		})
	}
}

func TestLossInsideATransaction(t *testing.T) {
	db, p := openProxied(t, "foreign_keys=on")
	run(t, db, "CREATE TABLE inside(n)")
	p.arm(loseRequest, "VALUES(2)", 3)
	tx := must(db.Begin())
	run(t, tx, "INSERT INTO inside VALUES(1)")
	run(t, tx, "INSERT INTO inside VALUES(2)")
	ok(t, tx.Commit())

	p.arm(loseResponse, "VALUES(4)", 1)
	tx = must(db.Begin())
	read(t, tx, "SELECT random()") // A repeat gives another result.
	run(t, tx, "INSERT INTO inside VALUES(3)")
	is(t, errorOf(tx.Exec("INSERT INTO inside VALUES(4)")), lockstep.ErrRetryable)
	writerIsFree(t)
	is(t, errorOf(tx.Exec("INSERT INTO inside VALUES(5)")), lockstep.ErrRetryable)
	is(t, tx.Commit(), lockstep.ErrRetryable)

	p.arm(loseRequest, "ROLLBACK", 1)
	tx = must(db.Begin())
	run(t, tx, "INSERT INTO inside VALUES(6)")
	ok(t, tx.Rollback())
	writerIsFree(t)
	expect(t, db, "SELECT n, foreign_keys FROM inside, pragma_foreign_keys", "1|1 2|1")
}

func TestCancellationFreesTheWriter(t *testing.T) {
	const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE cancelled(n); PRAGMA recursive_triggers=1")
	untilSent := func() context.Context {
		p.arm(none, "", 0)
		running, cancel := context.WithCancel(ctx)
		t.Cleanup(cancel)
		go func() {
			for running.Err() == nil && len(p.seen(endless)) == 0 {
				time.Sleep(time.Millisecond)
			}
			time.AfterFunc(50*time.Millisecond, cancel)
		}()
		return running
	}
	_, err := db.ExecContext(untilSent(), "INSERT INTO cancelled "+endless)
	is(t, err, context.Canceled)
	is(t, err, lockstep.ErrOutcomeUnknown)
	writerIsFree(t)

	tx := must(db.Begin())
	run(t, tx, "INSERT INTO cancelled VALUES(1)")
	is(t, errorOf(tx.ExecContext(untilSent(), endless)), context.Canceled)
	writerIsFree(t)
	says(t, errorOf(tx.Exec("INSERT INTO cancelled VALUES(2)")), "rolled back")
	says(t, tx.Commit(), "rolled back")

	whole, cancel := context.WithCancel(ctx)
	run(t, must(db.BeginTx(whole, nil)), "INSERT INTO cancelled VALUES(3)")
	cancel()
	writerIsFree(t)
	expect(t, db, "SELECT count(*), (SELECT * FROM pragma_recursive_triggers) FROM cancelled", "0|1")
}

func TestCancellationAfterTheNodeHasResponded(t *testing.T) {
	db, p := openProxied(t)
	run(t, db, "CREATE TABLE responded(n)")
	p.arm(holdResponse, "INSERT", 1)
	cancelled, cancel := context.WithCancel(ctx)
	go func() { <-p.held; cancel() }()
	tx := must(db.Begin())
	is(t, errorOf(tx.ExecContext(cancelled, "INSERT INTO responded VALUES(1)")), context.Canceled)
	writerIsFree(t)
	ok(t, tx.Commit()) // Its only statement has failed, so the transaction is still empty.
	expect(t, db, "SELECT count(*) FROM responded", "0")
}

func TestSilentNodeIsToldToRollBack(t *testing.T) {
	db, p := openProxied(t, "node_timeout=2s")
	run(t, db, "CREATE TABLE silence(n)")
	p.arm(goSilent, "VALUES(2)", 1)
	run(t, db, "BEGIN EXCLUSIVE; INSERT INTO silence VALUES(1)") // This one is not repeated.
	is(t, errorOf(db.Exec("INSERT INTO silence VALUES(2)")), lockstep.ErrRetryable)
	run(t, db, "ROLLBACK")
	time.Sleep(2500 * time.Millisecond) // The first request to close the stream gets no response either.
	p.silent.Store("")
	writerIsFree(t)
	expect(t, db, "SELECT count(*) FROM silence", "0")
}

func TestTransactionLeavesASilentNode(t *testing.T) {
	db, p := openProxied(t, "node_timeout=2s")
	defer p.silent.Store("")
	run(t, db, "CREATE TABLE moved(n)")
	p.arm(goSilent, "VALUES(2)", 1)
	tx := must(db.Begin())
	run(t, tx, "INSERT INTO moved VALUES(1)")
	run(t, tx, "INSERT INTO moved VALUES(2)")
	ok(t, tx.Commit())
	expect(t, db, "SELECT n FROM moved", "1 2")
}

func TestUnreachableClusterIsReportedQuickly(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer server.Close()
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	address := server.Listener.Addr().String()
	says(t, openConfig(t, lockstep.Config{Addresses: []string{address}, Timeout: time.Hour}).PingContext(limited), address)
}

func TestRaftPortIsExplained(t *testing.T) {
	err := openConfig(t, lockstep.Config{Addresses: []string{control(t, "raft/leader")}, User: "app", Password: "hush"}).Ping()
	if says(t, err, "use the node's HTTP port"); strings.Contains(err.Error(), "hush") {
		t.Errorf("the error has the password: %v", err)
	}
}
