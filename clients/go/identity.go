// Keeps a connector with one cluster, even if one of its addresses comes to belong to another.
//
// Every request names the cluster, and a node of another one refuses it before anything runs. The
// connector's ID changes only when all addresses report the same new one, as after a recovery.

package lockstep

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
)

// adoptionRounds is how often every address must report a new ID. One round would not be enough for
// a load balancer that has a single stray node behind it.
const adoptionRounds = 8

type identity struct {
	id atomic.Value // A string. It is empty until a node has reported one, which release 0.3.0 never does.
	// Until this is set, the ID of a single response is not trusted, because there are other addresses to ask.
	isSurveyed atomic.Bool
	tie        atomic.Value // A string that lists the reports of the last survey, if that was a tie.
}

func (c *cluster) clusterID() string { return c.id.Load().(string) }

// report is a node's response to a lookup. Its status is 0 if there was none.
type report struct {
	node      *node
	status    int
	clusterID string
}

func (r report) isForeign(own string) bool {
	return own != "" && r.clusterID != "" && r.clusterID != own
}

// probe asks whether the node leads, and which cluster it belongs to.
func (n *node) probe(ctx context.Context, clusterID string) report {
	head, _ := n.ask(ctx, call{target: leaderOnlyPath, clusterID: clusterID}, []byte(`{"requests":[{"type":"close"}]}`))
	return report{n, head.status, head.clusterID}
}

// probeAll asks all nodes at once, and yields their reports as they arrive.
func (c *cluster) probeAll(ctx context.Context) func(func(report) bool) {
	return func(yield func(report) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		reports := make(chan report, len(c.nodes))
		for _, n := range c.nodes {
			go func() { reports <- n.probe(ctx, c.clusterID()) }()
		}
		for range c.nodes {
			if !yield(<-reports) {
				return
			}
		}
	}
}

// survey takes the ID that most addresses report, so that a new process does not pick a stray node.
// It returns false if no node has responded.
func (c *cluster) survey(ctx context.Context) (hasResponse bool) {
	votes, lines := map[string]int{}, []string(nil)
	for got := range c.probeAll(ctx) {
		hasResponse = hasResponse || got.status != 0
		// A node that serves the lookup without an ID runs an older release.
		if got.clusterID == "" && got.status != 200 && got.status != 301 {
			continue
		}
		if got.clusterID != "" {
			lines = append(lines, got.node.address+" is in "+got.clusterID)
		}
		if votes[got.clusterID]++; votes[got.clusterID] > len(c.nodes)/2 {
			break
		}
	}
	if len(votes) == 0 || ctx.Err() != nil {
		return hasResponse
	}
	best, most, isTie := "", 0, false
	for id, count := range votes {
		if id != "" && count >= most {
			best, most, isTie = id, count, count == most
		}
	}
	if isTie {
		slices.Sort(lines)
		c.tie.Store(strings.Join(lines, ", "))
		return true
	}
	if votes[""] <= len(c.nodes)/2 {
		c.id.CompareAndSwap("", best)
	}
	c.isSurveyed.Store(true)
	return true
}

// admit judges the ID in the response to a request that named no cluster. The first one is kept.
func (c *cluster) admit(address, reported string) *Error {
	if !c.isSurveyed.Load() && reported != "" {
		failure := newError(codeUnavailable, "%s has only just begun to respond, and the other addresses have not been asked again", address)
		if tie, ok := c.tie.Load().(string); ok {
			failure = newError(codeWrongCluster, "the addresses belong to different clusters, and none has the most: %s; "+
				"list only the nodes of one cluster in the data source name (%s)", tie, codeWrongCluster)
		}
		return failure
	}
	if reported == "" {
		c.isSurveyed.CompareAndSwap(false, true)
		return nil
	}
	if c.id.CompareAndSwap("", reported); c.clusterID() != reported {
		return c.wrongCluster(address, c.clusterID(), reported)
	}
	return nil
}

// meetStranger is called when a node belongs to another cluster than `own`. It adopts that cluster if
// every address reports it. In any case the node's request has failed, and may be sent again.
func (c *cluster) meetStranger(ctx context.Context, address, own, reported string) *Error {
	select {
	case c.lookingUp <- struct{}{}:
		if c.clusterID() == own && reported != "" && c.allReport(ctx, reported) {
			c.id.Store(reported)
		}
		<-c.lookingUp
	case <-ctx.Done():
	}
	return c.wrongCluster(address, own, reported)
}

func (c *cluster) allReport(ctx context.Context, id string) bool {
	for range adoptionRounds {
		for got := range c.probeAll(ctx) {
			if got.clusterID != id {
				return false
			}
		}
	}
	return true
}

func (c *cluster) wrongCluster(address, own, reported string) *Error {
	message := fmt.Sprintf("%s belongs to cluster %.32q, and no node of this program's cluster %.32q has served the request at %s; "+
		"start that cluster's nodes, or correct the addresses and restart the program (%s)",
		address, reported, own, strings.Join(c.config.Addresses, ", "), codeWrongCluster)
	return &Error{Code: codeWrongCluster, Message: message, isUnsent: true}
}

// clusterReplaced ends a request that depends on the earlier cluster. The new one may lack its data.
func clusterReplaced(old, adopted string) *Error {
	failure := newError(codeAborted, "cluster %.32q has been replaced by cluster %.32q during the transaction (%s)", old, adopted, codeAborted)
	failure.isUnsent, failure.isFinal = true, true
	return failure
}
