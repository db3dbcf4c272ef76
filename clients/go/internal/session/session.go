// Package session keeps the position that session reads depend on: the highest log index that the
// connections of one pool have written or read.
//
// A position from outside may be forged. It is therefore a Floor, which applies only to the
// requests of its context, and only indexes that a node has reported become the pool's.
package session

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	// Unknown is the text of a position that makes the next read linearizable.
	Unknown = "unknown"
	// The text of a position names at most this many clusters. Reads from others are linearizable.
	clustersMax = 8
)

func parse(text string) (clusterID string, index uint64, ok bool) {
	clusterID, digits, _ := strings.Cut(text, ".")
	index, err := strconv.ParseUint(digits, 10, 63)
	return clusterID, index, err == nil && clusterID != ""
}

// Floor is a position from outside. A cluster without an entry is read linearizably.
type Floor struct {
	mutex   sync.Mutex // Is taken after that of a Tracker.
	indexes map[string]uint64
}

type floorsKey struct{}

// WithFloor adds a position to those of the context.
func WithFloor(ctx context.Context, position string) context.Context {
	floor := &Floor{indexes: map[string]uint64{}}
	for _, part := range strings.SplitN(position, ":", clustersMax) {
		if clusterID, index, ok := parse(part); ok {
			floor.indexes[clusterID] = index
		}
	}
	return context.WithValue(ctx, floorsKey{}, append(Floors(ctx), floor))
}

// Floors returns those of the context, in a slice that the caller may append to.
func Floors(ctx context.Context) []*Floor {
	floors, _ := ctx.Value(floorsKey{}).([]*Floor)
	return slices.Clip(floors)
}

// Tracker is safe for concurrent use. Its position is unknown at first.
type Tracker struct {
	mutex     sync.Mutex
	clusterID string
	index     uint64
	isKnown   bool   // If false, the pool may have seen something above the index.
	losses    uint64 // How often the position has become unknown.
}

// Ticket describes one request from Begin to End.
type Ticket struct {
	Position string // To be sent with the request. It is empty if the position is unknown.
	floors   []*Floor
	losses   uint64
}

// Begin precedes a request to the cluster with this ID.
func (t *Tracker) Begin(clusterID string, floors []*Floor) Ticket {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	index, isKnown := t.index, t.isKnown && clusterID == t.clusterID
	for _, floor := range floors {
		floor.mutex.Lock()
		least, ok := floor.indexes[clusterID]
		floor.mutex.Unlock()
		index, isKnown = max(index, least), isKnown && ok
	}
	ticket := Ticket{floors: floors, losses: t.losses}
	if isKnown {
		ticket.Position = clusterID + "." + strconv.FormatUint(index, 10)
	}
	return ticket
}

// End follows a request that may have run. `reported` is empty if there was no response, or if that
// had no position.
func (t *Tracker) End(ticket Ticket, reported string) {
	clusterID, index, ok := parse(reported)
	if !ok {
		t.Forget()
		return
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.advance(clusterID, index)
	// The response to a request without a position covers all that was committed before the request.
	isCurrent := ticket.Position == ""
	t.isKnown = t.isKnown || (isCurrent && ticket.losses == t.losses)
	for _, floor := range ticket.floors {
		floor.mutex.Lock()
		if isCurrent {
			floor.indexes[clusterID] = index
		} else if floor.indexes[clusterID] > t.index {
			delete(floor.indexes, clusterID) // It may not exist, so one linearizable read replaces it.
		}
		floor.mutex.Unlock()
	}
}

// NoteCommit records that the program has seen this entry of the change feed.
func (t *Tracker) NoteCommit(clusterID string, index uint64) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.advance(clusterID, index)
}

func (t *Tracker) advance(clusterID string, index uint64) {
	if clusterID != t.clusterID {
		// A late response of the earlier cluster must not bring back a position that has missed others.
		if t.clusterID != "" {
			t.losses++
		}
		t.clusterID, t.index, t.isKnown = clusterID, 0, false
	}
	t.index = max(t.index, index)
}

// Forget makes reads linearizable until one that begins after this call has returned.
func (t *Tracker) Forget() {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	t.isKnown = false
	t.losses++
}
