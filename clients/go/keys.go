// Idempotency keys. A key names a log index from before its first use, so that the server can tell
// whether it may have dropped the key since.

package lockstep

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"strconv"
	"sync"
	"time"
)

// A node is asked for a newer index before a commit if the last response is older than this.
const indexAgeMax = time.Minute

// keyMaker keeps the highest index that the connector's cluster has reported.
type keyMaker struct {
	mutex      sync.Mutex
	clusterID  string
	index      uint64 // It is 0 while unknown, as with release 0.4.0.
	observedAt time.Time
}

func (k *keyMaker) observe(clusterID string, index uint64) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if clusterID != k.clusterID {
		k.clusterID, k.index = clusterID, 0
	}
	k.index, k.observedAt = max(k.index, index), time.Now()
}

func (k *keyMaker) isStale(clusterID string) bool {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	return clusterID != k.clusterID || time.Since(k.observedAt) > indexAgeMax
}

func (k *keyMaker) newKey(clusterID string) (string, *Error) {
	var random [16]byte
	if _, err := rand.Read(random[:]); err != nil {
		return "", &Error{Code: codeInvalid, Message: "cannot make an idempotency key: " + err.Error(), cause: err, isUnsent: true}
	}
	key := base64.RawURLEncoding.EncodeToString(random[:])
	k.mutex.Lock()
	defer k.mutex.Unlock()
	if clusterID != k.clusterID || k.index == 0 {
		return key, nil
	}
	return "lockstep-after." + strconv.FormatUint(k.index, 10) + "." + key, nil
}

// giveKey gives a request its key, unless it has one or needs none.
func (s *stream) giveKey(ctx context.Context, d *delivery, target string) (failure *Error) {
	// A SELECT can write, so it has a key too. The server stores a key only if the request used the writer.
	if d.key != "" || (!d.mayCommit && (d.continues || d.mayOpen())) {
		return nil
	}
	if d.mayCommit && !d.continues && s.cluster.keys.isStale(s.clusterID) {
		if _, failure = s.openStream(ctx, target, nil); failure != nil {
			return failure
		}
	}
	d.key, failure = s.cluster.keys.newKey(s.clusterID)
	return failure
}

// afterKeyExpiry restates the failure of an attempt that has had no effect, because the server may
// have dropped its key. An earlier attempt that may have run can no longer be settled.
func (d *delivery) afterKeyExpiry(failure *Error) *Error {
	if d.mayHaveRun {
		failure.isFinal = true
		return failure
	}
	d.key = ""
	return &Error{Code: codeExpired, reason: reasonFault,
		Message: "the stream has expired, and its transaction had no effect; run it again (" + codeExpired + ")"}
}

// forgetKey makes the next attempt the first of a new key. No attempt with the old one may be able to commit.
func (d *delivery) forgetKey() { d.key, d.mayHaveRun, d.mayHaveCommitted = "", false, false }

// useUpKey commits an empty transaction with the key. An earlier attempt may still be under way, and
// must not commit after the client has been told an error or has sent another request in its place.
func (s *stream) useUpKey(ctx context.Context, key string) *Error {
	failure := s.commitNothing(ctx, key)
	if failure != nil && failure.Code == codeKeyReused {
		return newError(codeUnavailable, "the response to an earlier attempt is stored, and has not been fetched")
	}
	return failure
}

// commitNothing is the request of useUpKey. It fails with codeKeyReused if another request has the key.
func (s *stream) commitNothing(ctx context.Context, key string) *Error {
	if s.inTransaction {
		s.abandon(true)
	}
	// The transaction gets a stream of its own, because PRAGMA query_only would refuse it.
	own := stream{cluster: s.cluster, http: s.http, choice: s.choice, clusterID: s.clusterID}
	d := delivery{statements: []statement{{sql: "BEGIN IMMEDIATE"}, {sql: "COMMIT"}}, key: key,
		staysOnNode: true, mayHaveCommitted: true}
	d.body = appendRequests(nil, d.statements, false)
	answer, failure := own.attempt(ctx, &d)
	if s.http = own.http; failure == nil {
		if own.baton, failure = answer.baton, answer.err; failure == nil {
			return nil
		}
	}
	own.abandon(true)
	return failure
}
