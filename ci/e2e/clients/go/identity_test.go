// The driver stays with its cluster, and leaves a frozen node also behind one address.

package drivertests

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep"
)

// relay is an address that passes TCP connections on to a node.
type relay struct {
	sync.Mutex
	address, target string
	sockets         []net.Conn
}

func newRelay(t *testing.T, target string) *relay {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	r := &relay{address: listener.Addr().String(), target: target}
	t.Cleanup(func() { listener.Close(); r.replace("") })
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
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

func TestClusterIsKeptUntilEveryAddressReportsAnother(t *testing.T) {
	own, stray := control(t, "separate"), control(t, "separate")
	direct := func(address string) *sql.DB { return openConfig(t, lockstep.Config{Addresses: []string{address}}) }
	run(t, direct(own), "CREATE TABLE orders(item); INSERT INTO orders VALUES('own')")
	run(t, direct(stray), "CREATE TABLE orders(item); INSERT INTO orders VALUES('stray')")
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
