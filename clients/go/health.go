// Health checks, which tell a slow statement from a frozen node.
//
// Behind a load balancer a check may reach any node. So it names the node that has the waiting
// connection, by the token from that connection's last response.

package lockstep

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

const healthPath = "/health"

type health int

const (
	healthy    health = iota
	unheardOf         // Another node has responded, and does not vouch for this one.
	notReached        // The check itself got no response.
)

// healthChecks is the part of a node that all its connections share.
type healthChecks struct {
	checking chan struct{} // Held during a check. It guards `recent`.
	recent   map[string]healthCheck
	// The token of the node that a connection last gave up. Each such event stores a new pointer.
	givenUp atomic.Pointer[string]
}

type healthCheck struct {
	ended  time.Time
	result health
}

// checkHealth asks about the node with this token. All connections that wait for it share one check.
func (n *node) checkHealth(ctx context.Context, token string) health {
	select {
	case n.checking <- struct{}{}:
		defer func() { <-n.checking }()
	case <-ctx.Done():
		return notReached
	}
	maps.DeleteFunc(n.recent, func(_ string, old healthCheck) bool { return time.Since(old.ended) >= healthCheckAfter/2 })
	if known, ok := n.recent[token]; ok {
		return known.result
	}
	head, err := n.ask(ctx, call{target: healthPath, nodeToken: token})
	network, isNetwork := errors.AsType[net.Error](err)
	result := healthy
	switch {
	case ctx.Err() != nil:
		return notReached
	// A host that refuses the check would also reset the waiting connection if the node had died.
	case isNetwork && network.Timeout(), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		result = notReached
	// A connection without a token is still waiting for its first response, which should be quick.
	case head.isUnreachable, token == "" && head.nodeToken != "":
		result = unheardOf
	}
	n.recent[token] = healthCheck{time.Now(), result}
	return result
}

// connect returns a connection whose waits end when its node stops responding. With mayBeSlow it
// learns the node's token first. Without, a first request that takes two seconds can be given up.
func (n *node) connect(ctx context.Context, mayBeSlow bool) (*httpConn, *Error) {
	h, err := n.dial(ctx)
	if err == nil && mayBeSlow {
		head, greetingErr := h.greet(ctx)
		if greetingErr != nil {
			failure := networkError(n.address, greetingErr, false)
			failure.isUnsent = true
			return nil, failure
		}
		if head.closes { // This proxy keeps no connection, so no token says anything about the next one.
			h, err = n.dial(ctx)
		}
	}
	if err != nil {
		return nil, networkError(n.address, err, true)
	}
	h.knownGivenUp = n.givenUp.Load()
	h.socket.checkHealth = func(ctx context.Context) health {
		result := n.checkHealth(ctx, h.nodeToken)
		if result == unheardOf && mayBeSlow && h.nodeToken == "" {
			return healthy // The node runs an older release, or the proxy keeps no connection.
		}
		return result
	}
	h.socket.SetDeadline(time.Now().Add(healthCheckAfter))
	return h, nil
}

func (h *httpConn) greet(ctx context.Context) (response, error) {
	limited, cancel := context.WithTimeout(ctx, h.node.timeout)
	defer cancel()
	head, err := h.exchange(limited, call{target: healthPath})
	if err != nil && limited.Err() != nil {
		err = fmt.Errorf("a health check took more than %s", h.node.timeout)
	}
	return head, err
}

// giveUpNode makes the other connections to this one's node stale.
func (h *httpConn) giveUpNode() {
	if token := h.nodeToken; token != "" {
		h.node.givenUp.Store(&token)
	}
}

// isStale reports that another connection has given this one's node up since the last call.
func (h *httpConn) isStale() bool {
	last := h.node.givenUp.Load()
	isNew := last != h.knownGivenUp
	h.knownGivenUp = last
	return isNew && *last == h.nodeToken
}
