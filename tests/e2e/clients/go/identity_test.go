// The driver stays with its cluster, and leaves a frozen node also behind one address.

package drivertests

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep"
)

// relay is an address that passes TCP connections on to a node.
type relay struct {
	sync.Mutex
	address, target string
	sockets         []net.Conn
	accepted        atomic.Int64
}

func newRelay(t *testing.T, target string) *relay {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	r := &relay{address: listener.Addr().String(), target: target}
	t.Cleanup(func() { listener.Close(); r.replace("") })
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			r.accepted.Add(1)
			r.Lock()
			if far, err := net.Dial("tcp", r.target); err != nil {
				near.Close()
			} else {
				r.sockets = append(r.sockets, near, far)
				go func() { io.Copy(near, far); near.Close() }()
				go func() { io.Copy(far, near); far.Close() }()
			}
			r.Unlock()
		}
	}()
	return r
}

// redirect sends only new connections to another node.
func (r *relay) redirect(target string) {
	r.Lock()
	defer r.Unlock()
	r.target = target
}

// replace also breaks the open connections. An empty target stands for a node that is down.
func (r *relay) replace(target string) {
	r.Lock()
	defer r.Unlock()
	for _, socket := range r.sockets {
		socket.Close()
	}
	r.target, r.sockets = target, nil
}

func openRelayed(t *testing.T, timeout time.Duration, relays ...*relay) *sql.DB {
	config := lockstep.Config{Timeout: timeout, NodeTimeout: patience}
	for _, r := range relays {
		config.Addresses = append(config.Addresses, r.address)
	}
	return openConfig(t, config)
}

// loneNode starts a cluster of one node, whose table `orders` has this item.
func loneNode(t *testing.T, item string) (address string) {
	address = control(t, "separate")
	run(t, openConfig(t, lockstep.Config{Addresses: []string{address}}), "CREATE TABLE orders(item); INSERT INTO orders VALUES(?)", item)
	return address
}

func TestClusterIsKeptUntilEveryAddressReportsAnother(t *testing.T) {
	own, stray := loneNode(t, "own"), loneNode(t, "stray")
	first, second, third := newRelay(t, own), newRelay(t, own), newRelay(t, own)
	db, hasty := openRelayed(t, patience, first, second, third), openRelayed(t, 300*time.Millisecond, first, second, third)
	ok(t, errors.Join(db.Ping(), hasty.Ping()))

	first.replace(stray)
	expect(t, db, "SELECT * FROM orders", "own")
	run(t, db, "INSERT INTO orders VALUES('after')")
	expect(t, openRelayed(t, patience, first, second, third), "SELECT * FROM orders", "own after") // A new process.
	says(t, openRelayed(t, 300*time.Millisecond, first, second).Ping(), "different clusters")

	var start lockstep.Position
	enough := errors.New("enough")
	follow := func(db *sql.DB, after *lockstep.Position) error {
		return lockstep.FollowChanges(ctx, db, lockstep.FeedOptions{After: after}, func(commit lockstep.Commit) error {
			start = commit.Position
			return enough
		})
	}
	is(t, follow(hasty, nil), enough)
	second.replace("")
	third.replace("")
	for _, err := range []error{hasty.Ping(), follow(hasty, nil)} {
		says(t, err, first.address+" belongs to cluster")
		says(t, err, start.ClusterID)
		says(t, err, third.address)
	}

	second.replace(own)
	reading, writing := must(db.Begin()), must(db.Begin())
	expect(t, reading, "SELECT 1", "1") // Its repeat would give the same result in any cluster.
	run(t, writing, "UPDATE orders SET item = 'changed' WHERE rowid = 1")
	ok(t, db.Ping())
	second.replace(stray)
	third.replace(stray)
	is(t, writing.Commit(), lockstep.ErrOutcomeUnknown)
	is(t, errorOf(reading.Exec("INSERT INTO orders VALUES('continued')")), lockstep.ErrRetryable)
	ok(t, reading.Rollback())
	expect(t, db, "SELECT * FROM orders", "stray")
	is(t, follow(db, &start), lockstep.ErrChangesLost)
}

func TestLoneNodeIsNotAdoptedAfterALargerCluster(t *testing.T) {
	own, stray := loneNode(t, "own"), loneNode(t, "stray")
	balancer := newRelay(t, own)
	db := openRelayed(t, time.Second, balancer)
	ok(t, db.Ping())
	control(t, "grow/"+own)
	waitUntil(t, "the grown cluster", func() bool { return db.Ping() == nil })

	balancer.replace(stray)
	err := errorOf(db.Exec("INSERT INTO orders VALUES('lost')"))
	says(t, err, "only member of its cluster")
	says(t, err, "restart the program if the change is intended")
	expect(t, openRelayed(t, patience, balancer), "SELECT * FROM orders", "stray") // A new process.

	control(t, "grow/"+stray)
	waitUntil(t, "the adoption of a larger cluster", func() bool { return db.Ping() == nil })
	expect(t, db, "SELECT * FROM orders", "stray")
}

func TestProvisionalChoiceOfALoneNodeEnds(t *testing.T) {
	own, stray := loneNode(t, "own"), loneNode(t, "stray")
	control(t, "grow/"+own)
	first, second, third := newRelay(t, stray), newRelay(t, ""), newRelay(t, "")
	confirmed := openRelayed(t, patience, first, second, third)
	ok(t, confirmed.Ping())
	second.replace(stray)
	waitUntil(t, "requests that ask no other address", func() bool {
		before := third.accepted.Load()
		ok(t, errors.Join(confirmed.Ping(), confirmed.Ping()))
		time.Sleep(300 * time.Millisecond)
		return third.accepted.Load() == before
	})

	second.replace("")
	db, late := openRelayed(t, patience, first, second, third), openRelayed(t, patience, first, second, third)
	run(t, db, "INSERT INTO orders VALUES('early')")
	ok(t, late.Ping())
	tx := must(db.Begin())
	run(t, tx, "INSERT INTO orders VALUES('open')")
	second.replace(own)
	third.replace(own)
	waitUntil(t, "an error", func() bool { return db.Ping() != nil })
	for _, err := range []error{
		tx.Commit(),
		errorOf(db.Exec("INSERT INTO orders VALUES('lost')")),
		lockstep.FollowChanges(ctx, db, lockstep.FeedOptions{}, func(lockstep.Commit) error { return errors.New("served") }),
	} {
		says(t, err, "lone node "+first.address+" (cluster")
		if says(t, err, "earlier writes went to the lone node"); errors.Is(err, lockstep.ErrRetryable) {
			t.Errorf("%q is retryable", err)
		}
	}
	expect(t, confirmed, "SELECT * FROM orders", "stray early")

	first.replace("")
	waitUntil(t, "the majority's cluster", func() bool { return db.Ping() == nil })
	expect(t, db, "SELECT * FROM orders", "own")
	first.replace(own) // A pool that was idle until the lone node had joined is told too.
	says(t, late.Ping(), "earlier writes went to the lone node")
	waitUntil(t, "the majority's cluster", func() bool { return late.Ping() == nil })
}

func TestSilentAddressDoesNotSlowAProvisionalChoice(t *testing.T) {
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	other := newRelay(t, "")
	db := openRelayed(t, patience, newRelay(t, loneNode(t, "own")), other)
	ok(t, db.Ping())
	other.redirect(silent.Addr().String())
	before := other.accepted.Load()
	waitUntil(t, "a request that asks the silent address", func() bool { return db.Ping() == nil && other.accepted.Load() > before })
	waitUntil(t, "a quick request", func() bool {
		began := time.Now()
		ok(t, db.Ping())
		return time.Since(began) < 200*time.Millisecond
	})
}

func TestRetryBehindOneAddressUsesNewConnections(t *testing.T) {
	healthy := loneNode(t, "own")
	var isCutOff atomic.Bool
	var refusals atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: healthy})
	forward.ModifyResponse = func(r *http.Response) error { r.Header.Del("X-Lockstep-Node"); return nil }
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set("X-Lockstep-Node", "0123456789abcdef"); !isCutOff.Load() {
			forward.ServeHTTP(w, r)
			return
		}
		refusals.Add(1)
		http.Error(w, `{"message":"leader not found","code":"UNAVAILABLE"}`, http.StatusServiceUnavailable)
	}))
	defer other.Close()
	balancer := newRelay(t, other.Listener.Addr().String())
	db := openRelayed(t, 10*time.Second, balancer)
	busy, idle := must(db.Conn(ctx)), must(db.Conn(ctx))
	defer busy.Close()
	defer idle.Close()

	isCutOff.Store(true)
	balancer.redirect(healthy)
	run(t, busy, "INSERT INTO orders VALUES('moved')")
	expect(t, idle, "SELECT * FROM orders", "own moved")
	if count := refusals.Load(); count != 1 {
		t.Errorf("the unavailable node got %d requests, want 1", count)
	}
}

func TestFailoverLeavesAFrozenNodeBehindOneAddress(t *testing.T) {
	balancer := newRelay(t, control(t, "find/follower"))
	config := must(lockstep.ParseDSN(dsn()))
	config.Addresses = []string{balancer.address}
	db := openConfig(t, config)
	idle, tx := must(db.Conn(ctx)), must(db.Begin())
	defer idle.Close()
	expect(t, tx, "SELECT 1", "1")

	// Another node vouches for the connection's node while its statement waits for the writer.
	balancer.redirect(control(t, "find/leader"))
	run(t, open(t), "CREATE TABLE balanced(n)")
	holder := must(open(t, "txlock=exclusive").Begin())
	time.AfterFunc(2500*time.Millisecond, func() { holder.Rollback() })
	run(t, idle, "BEGIN EXCLUSIVE; INSERT INTO balanced VALUES(1); COMMIT")

	defer control(t, "heal")
	control(t, "freeze/follower")
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ok(t, errorOf(tx.ExecContext(limited, "SELECT 2")))
	ok(t, tx.Commit())
	ok(t, errorOf(idle.ExecContext(limited, "INSERT INTO balanced VALUES(2)")))
	expect(t, db, "SELECT n FROM balanced", "1 2")
}

func TestUnansweredReadDoesNotClaimThatItHadNoEffect(t *testing.T) {
	db, p := openProxied(t, "timeout=300ms")
	p.arm(loseResponse, "SELECT", 1000)
	_, err := db.Exec("SELECT 1")
	is(t, err, lockstep.ErrRetryable)
	if says(t, err, "may have run"); strings.Contains(err.Error(), "no effect") {
		t.Error(err)
	}
}
