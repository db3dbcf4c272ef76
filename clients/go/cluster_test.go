package lockstep

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

func TestLookupWaitsForASlowLeaderOnlyOnAVirtualClock(t *testing.T) {
	for clock, asksNext := range map[string]bool{"virtual": false, "": true} {
		var isHolding atomic.Bool
		asked := make(chan struct{}, 8)
		serve := func(status int, whileHolding func()) string {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if isHolding.Load() {
					whileHolding()
				}
				w.Header().Set("X-Lockstep-Clock", clock)
				w.WriteHeader(status)
			}))
			t.Cleanup(server.Close)
			return server.Listener.Addr().String()
		}
		var wasAsked atomic.Bool
		hold := 3 * lookupStagger
		if asksNext {
			hold = time.Minute
		}
		leader := serve(200, func() {
			select {
			case <-asked:
			case <-time.After(hold):
			}
		})
		follower := serve(301, func() {
			wasAsked.Store(true)
			asked <- struct{}{}
		})
		c := newCluster(Config{Addresses: []string{leader, follower}, NodeTimeout: time.Minute})
		c.survey(context.Background())
		isHolding.Store(true)
		if c.lookUp(context.Background(), c.nodes[1]); wasAsked.Load() != asksNext {
			t.Errorf("with the clock %q, the next node was asked: %v", clock, wasAsked.Load())
		}
	}
}
