// Keeps a connector with one cluster, even if one of its addresses comes to belong to another.
//
// Every request names the cluster, and a node of another one refuses it before anything runs. The
// connector's ID changes only when all addresses report the same new one, as after a recovery, or
// when a provisional choice ends.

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
	// A node of the connector's cluster has responded without saying that it is alone.
	hasSeenPeers atomic.Bool
	provisional  atomic.Pointer[provisional] // Nil unless the choice of the ID is provisional.
}

func (c *cluster) clusterID() string { return c.id.Load().(string) }

// noteSize takes what a response says about the size of its cluster.
func (c *cluster) noteSize(reported string, isAlone bool) {
	if !isAlone && !c.hasSeenPeers.Load() && reported != "" && reported == c.clusterID() {
		c.hasSeenPeers.Store(true)
	}
}

func (c *cluster) adopt(id string, isAlone bool) {
	c.id.Store(id)
	c.noteSize(id, isAlone)
	c.provisional.Store(nil)
}

// report is a node's response to a lookup. Its status is 0 if there was none.
type report struct {
	node      *node
	status    int
	clusterID string
	isAlone   bool

	hasVirtualClock bool
}

func (r *response) reportOf(n *node) report {
	return report{n, r.status, r.clusterID, r.isAlone, r.hasVirtualClock}
}

func (r report) isForeign(own string) bool {
	return own != "" && r.clusterID != "" && r.clusterID != own
}

// probe asks whether the node leads, and which cluster it belongs to.
func (n *node) probe(ctx context.Context, clusterID string) report {
	head, _ := n.ask(ctx, call{target: leaderOnlyPath, clusterID: clusterID}, []byte(`{"requests":[{"type":"close"}]}`))
	return head.reportOf(n)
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
	votes, voters, lines := map[string]int{}, map[string]report{}, []string(nil)
	for got := range c.probeAll(ctx) {
		hasResponse = hasResponse || got.status != 0
		c.noteClock(got)
		// A node that serves the lookup without an ID runs an older release.
		if got.clusterID == "" && got.status != 200 && got.status != 301 {
			continue
		}
		if got.clusterID != "" {
			lines = append(lines, got.node.address+" is in "+got.clusterID)
		}
		voters[got.clusterID] = got
		if votes[got.clusterID]++; votes[got.clusterID] > len(c.nodes)/2 {
			break
		}
	}
	if len(votes) == 0 || ctx.Err() != nil {
		return hasResponse
	}
	best, isTie := mostReported(votes)
	if isTie {
		slices.Sort(lines)
		c.tie.Store(strings.Join(lines, ", "))
		return true
	}
	if votes[""] <= len(c.nodes)/2 && c.id.CompareAndSwap("", best) {
		c.noteSize(best, voters[best].isAlone)
		if voters[best].isAlone && votes[best] <= len(c.nodes)/2 {
			c.provisional.Store(newProvisional(c.nodes, voters[best]))
		}
	}
	c.isSurveyed.Store(true)
	return true
}

func mostReported(votes map[string]int) (best string, isTie bool) {
	most := 0
	for id, count := range votes {
		if id != "" && count >= most {
			best, most, isTie = id, count, count == most
		}
	}
	return best, isTie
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
func (c *cluster) meetStranger(ctx context.Context, own string, stranger report) *Error {
	if stranger.isAlone && c.hasSeenPeers.Load() {
		failure := c.wrongCluster(stranger.node.address, own, stranger.clusterID)
		failure.Message += "; that node is the only member of its cluster and may have lost its data, so the driver " +
			"does not adopt it; restart the program if the change is intended"
		return failure
	}
	select {
	case c.lookingUp <- struct{}{}:
		// Only reviewChoice leaves a provisional choice for a larger cluster, because the program must be told.
		mayAdopt := stranger.clusterID != "" && (stranger.isAlone || c.provisional.Load() == nil)
		if mayAdopt && c.clusterID() == own && c.allReport(ctx, stranger) {
			c.adopt(stranger.clusterID, stranger.isAlone)
		}
		<-c.lookingUp
	case <-ctx.Done():
	}
	return c.wrongCluster(stranger.node.address, own, stranger.clusterID)
}

func (c *cluster) allReport(ctx context.Context, first report) bool {
	for range adoptionRounds {
		for got := range c.probeAll(ctx) {
			if got.clusterID != first.clusterID || got.isAlone != first.isAlone {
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
