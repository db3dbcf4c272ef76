// Reconsiders the choice of a lone node that a connector made while most of its addresses were down.
//
// That node may have lost its disk and bootstrapped an empty cluster. So the other addresses are
// asked before every request, until they confirm the choice or turn out to be another cluster.

package lockstep

import (
	"context"
	"sync"
	"time"
)

// An address that takes longer than this to respond or refuse is asked without waiting for it.
const quickReport = 250 * time.Millisecond

type provisional struct {
	lone report // The choice.

	mutex     sync.Mutex // Guards the rest.
	addresses []watchedAddress
	rival     report // The first from another cluster that is not a lone node.
}

type watchedAddress struct {
	last    report
	pending context.Context // Set during a probe. It ends when requests should stop waiting for that.
	isSlow  bool            // The last probe was not quick.
}

func newProvisional(nodes []*node, lone report) *provisional {
	p := &provisional{lone: lone, addresses: make([]watchedAddress, len(nodes))}
	for i, n := range nodes {
		if p.addresses[i].last.node = n; n == lone.node {
			p.addresses[i].last = lone
		}
	}
	return p
}

// reviewChoice returns an error if no request may be sent, because a provisional choice was wrong.
func (c *cluster) reviewChoice(ctx context.Context) *Error {
	p := c.provisional.Load()
	if p == nil {
		return nil
	}
	for _, pending := range p.startProbes() {
		select {
		case <-pending.Done():
		case <-ctx.Done():
		}
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if c.provisional.Load() != p {
		return nil
	}
	own, hadRival, votes := p.lone.clusterID, p.rival.node != nil, map[string]int{}
	for _, each := range p.addresses {
		got := each.last
		c.noteSize(got.clusterID, got.isAlone)
		isRival := got.isForeign(own) && !got.isAlone
		if isRival || got.clusterID == own {
			votes[got.clusterID]++
		}
		if isRival && p.rival.node == nil {
			p.rival = got
		}
	}
	if p.rival.node == nil {
		if c.hasSeenPeers.Load() || votes[own] > len(c.nodes)/2 {
			c.provisional.Store(nil)
		}
		return nil
	}
	// At least one request fails, even if the lone node is gone already: the program has no other warning.
	if best, isTie := mostReported(votes); hadRival && votes[own] == 0 && best != "" && !isTie {
		c.adopt(best, false)
		c.current.Load().failed.Store(true)
		return nil
	}
	failure := newError(codeWrongCluster, "this program chose the lone node %s (cluster %.32q) while its other addresses did not respond, "+
		"but %s belongs to cluster %.32q; earlier writes went to the lone node, so save what you need from it, and then stop it "+
		"or join it to that cluster (%s)", p.lone.node.address, own, p.rival.node.address, p.rival.clusterID, codeWrongCluster)
	failure.isUnsent, failure.isFinal = true, true
	return failure
}

// startProbes returns the probes to wait for. Concurrent requests share them.
func (p *provisional) startProbes() (awaited []context.Context) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for i := range p.addresses {
		each := &p.addresses[i]
		if each.last.clusterID == p.lone.clusterID && p.rival.node == nil {
			continue // The responses to ordinary requests tell enough about the lone node.
		}
		if each.pending == nil {
			pending, finish := context.WithTimeout(context.Background(), quickReport)
			each.pending = pending
			go func(n *node) {
				defer finish()
				got := n.probe(context.Background(), p.lone.clusterID)
				p.mutex.Lock()
				defer p.mutex.Unlock()
				*each = watchedAddress{last: got, isSlow: pending.Err() != nil}
			}(each.last.node)
		}
		if !each.isSlow {
			awaited = append(awaited, each.pending)
		}
	}
	return awaited
}
