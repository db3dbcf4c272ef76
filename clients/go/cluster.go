// The nodes of a connector: which one to use, whether one is alive, and how long to keep trying.

package lockstep

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/internal/session"
)

const (
	pipelinePath = "/v3/pipeline"
	// Only the leader serves this target. A follower responds with 301 and executes nothing.
	leaderOnlyPath = "/v3/pipeline?redirect"

	// A lookup waits this long for one node before it also asks the next.
	lookupStagger = 250 * time.Millisecond
	// A follower is used for at most this many requests before the leader is looked up again.
	followerUsesMax = 1024
	// A cluster that has never responded gets this many attempts, so that a wrong DSN fails quickly.
	firstContactAttempts = 6
	// A node that does not respond is asked for this long to close a stream.
	silentNodeWait = time.Minute
)

type node struct {
	address string
	headers string // The end of the request line, and the headers that every request has.
	tls     *tls.Config
	timeout time.Duration
	healthChecks
}

// ask sends one request on a connection of its own. After an error the response is zero.
func (n *node) ask(ctx context.Context, c call, body ...[]byte) (head response, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	h, err := n.dial(ctx)
	if err == nil {
		defer h.socket.Close()
		head, err = h.exchange(ctx, c, body...)
	}
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return head, err
}

// choice is the result of a lookup.
type choice struct {
	node     *node
	isLeader bool
	isBest   bool  // It is the leader, or with PreferFirst the first address, so no lookup could improve it.
	usesMax  int64 // For any other node.
	uses     atomic.Int64
	failed   atomic.Bool
}

type cluster struct {
	identity
	config       Config
	keys         keyMaker
	nodes        []*node
	current      atomic.Pointer[choice]
	lookingUp    chan struct{}    // Held during a lookup.
	session      *session.Tracker // Nil unless the read level is session.
	hasResponded atomic.Bool
	isSimulated  atomic.Bool // A node runs on the virtual clock of lockstep-sim.
	isClosed     atomic.Bool
	background   sync.RWMutex // Each background request holds it for reading.
}

func newCluster(config Config) *cluster {
	c := &cluster{config: config, lookingUp: make(chan struct{}, 1)}
	for _, address := range config.Addresses {
		n := &node{address: address, timeout: config.NodeTimeout}
		n.checking, n.recent = make(chan struct{}, 1), map[string]healthCheck{}
		n.headers = " HTTP/1.1\r\nHost: " + address + "\r\nX-Lockstep-Options: identity, writer, bytes, loss, parts, index, resume, c-api, claims"
		if config.User != "" {
			n.headers += "\r\nAuthorization: Basic " + base64.StdEncoding.EncodeToString([]byte(config.User+":"+config.Password))
		}
		if n.tls = config.TLS.Clone(); n.tls != nil {
			n.tls.NextProtos = nil
			if n.tls.ServerName == "" {
				n.tls.ServerName, _, _ = net.SplitHostPort(address)
			}
		}
		c.nodes = append(c.nodes, n)
	}
	if config.ReadLevel == readSession {
		c.session, c.config.PreferFirst = new(session.Tracker), true
	}
	c.config.Password = ""
	c.id.Store("")
	c.isSurveyed.Store(len(c.nodes) == 1)
	first := &choice{node: c.nodes[len(c.nodes)-1]}
	first.failed.Store(true)
	c.current.Store(first)
	return c
}

// choose returns the node for a new request: the leader if possible, or with PreferFirst the first
// address that knows a leader. Setting the choice's field `failed` causes another lookup.
func (c *cluster) choose(ctx context.Context) *choice {
	known := c.current.Load()
	if len(c.nodes) == 1 || (!known.failed.Load() && (known.isBest || known.uses.Add(1) != known.usesMax)) {
		return known
	}
	select {
	case c.lookingUp <- struct{}{}:
		defer func() { <-c.lookingUp }()
	case <-ctx.Done():
		return known
	}
	if c.current.Load() == known {
		last := known.node
		if c.config.PreferFirst && !known.failed.Load() {
			last = c.nodes[len(c.nodes)-1]
		}
		found := c.lookUp(ctx, last)
		found.usesMax = 4
		if !known.failed.Load() {
			found.usesMax = min(2*known.usesMax, followerUsesMax)
		}
		if ctx.Err() != nil {
			known.failed.Store(true)
			return known
		}
		c.current.Store(found)
	}
	return c.current.Load()
}

// lookUp asks the nodes in turn, and the node `last` last. Without a leader it returns the node with
// the best rank.
func (c *cluster) lookUp(ctx context.Context, last *node) *choice {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	after := slices.Index(c.nodes, last) + 1
	order := slices.Concat(c.nodes[after:], c.nodes[:after])
	best := report{node: order[0]}
	if !c.isSurveyed.Load() && !c.survey(ctx) {
		return &choice{node: best.node}
	}
	own, reports := c.clusterID(), make(chan report, len(order))
	for asked, answered := 0, 0; answered < len(order); {
		if asked < len(order) {
			go func(n *node) { reports <- n.probe(ctx, own) }(order[asked])
			asked++
		}
		// The simulator holds responses in real time, which must not decide its run.
		var stagger <-chan time.Time
		if !c.isSimulated.Load() {
			stagger = time.After(lookupStagger)
		}
		select {
		case got := <-reports:
			answered++
			c.noteClock(got)
			if isLeader := got.rank(own) == rankLeader; c.config.PreferFirst && got.rank(own) >= rankKnowsLeader {
				return &choice{node: got.node, isLeader: isLeader, isBest: got.node == c.nodes[0]}
			} else if isLeader {
				return &choice{node: got.node, isLeader: true, isBest: true}
			}
			if got.rank(own) > best.rank(own) {
				best = got
			}
		case <-stagger:
			if asked == len(order) && best.rank(own) > rankForeign {
				return &choice{node: best.node}
			}
		}
	}
	return &choice{node: best.node}
}

func (c *cluster) noteClock(got report) {
	if got.hasVirtualClock {
		c.isSimulated.Store(true)
	}
}

const (
	rankSilent  = iota
	rankForeign // It will refuse the request, and so explain the failure or lead to an adoption.
	rankResponds
	rankKnowsLeader
	rankLeader
)

func (r report) rank(own string) int {
	switch {
	case r.status == 0:
		return rankSilent
	case r.isForeign(own):
		return rankForeign
	case r.status == 200:
		return rankLeader
	case r.status == 301:
		return rankKnowsLeader
	}
	return rankResponds
}

// closeStream rolls back the transaction of a stream, without making the caller wait. The baton may
// have been used already: the node then closes the stream for that reason.
func (c *cluster) closeStream(owner *node, baton string) {
	body := append(appendBaton(nil, baton), `{"type":"close"}]}`...)
	c.background.RLock()
	go func() {
		defer c.background.RUnlock()
		for failures, end := 0, time.Now().Add(silentNodeWait); failures < 3; {
			_, err := owner.ask(context.Background(), call{target: pipelinePath, clusterID: c.clusterID()}, body)
			if network, ok := errors.AsType[net.Error](err); err != nil && !(ok && network.Timeout()) {
				failures++
			} else if err == nil || c.isClosed.Load() || time.Now().After(end) {
				return
			}
		}
	}()
}

// backoff counts the failures of one operation.
type backoff struct {
	failures int
	first    time.Time
}

// left follows a failure, and returns what remains of `limit` since the first one.
func (b *backoff) left(limit time.Duration) time.Duration {
	if b.first.IsZero() {
		b.first = time.Now()
	}
	return limit - time.Since(b.first)
}

// wait pauses before the next attempt, except after the first failure. It returns false if the
// context has ended, or if `limit` has passed since the first failure.
func (b *backoff) wait(ctx context.Context, limit time.Duration) bool {
	left := b.left(limit)
	if b.failures++; b.failures == 1 {
		return ctx.Err() == nil
	}
	if left <= 0 {
		return false
	}
	longest := time.Millisecond << min(b.failures, 8)
	select {
	case <-time.After(min(longest/2+rand.N(longest/2), left)):
		return true
	case <-ctx.Done():
		return false
	}
}

// mayRepeat waits before a request is sent again, and returns false if it is time to give up.
func (c *cluster) mayRepeat(ctx context.Context, b *backoff) bool {
	return (c.hasResponded.Load() || b.failures+1 < firstContactAttempts) && b.wait(ctx, c.config.Timeout)
}
