// Claims a transaction whose node does not respond (docs/reference/claims.md).
//
// A claim is a repeat that begins at once, goes before other writes, and gets the times and random
// values of the first run. The old stream may still be there, so two rules keep the transaction from
// committing twice:
//   - If a commit has been sent, the second has the same key, and always stores it.
//   - After an error of the second commit, the key is used up. That stops both streams.

package lockstep

import (
	"bytes"
	"context"
	"errors"
	"slices"
)

// run is what a claim needs from one run of the transaction.
type run struct {
	ticket string // Without one, the transaction cannot be claimed.
	stamps map[place]string
}

type place struct{ request, statement int }

// note takes the reply to the request with this number.
func (r *run) note(number int, answer *reply) {
	if answer.ticket != "" {
		r.ticket = answer.ticket
	}
	for position, stamp := range answer.stamps {
		if r.stamps == nil {
			r.stamps = map[place]string{}
		}
		r.stamps[place{number, position}] = stamp
	}
}

// claimBody returns a recorded request as a claim sends it.
func (r *record) claimBody(number int, body []byte) (out []byte) {
	// A quote inside a JSON string is escaped, so this finds only the start of a statement.
	start := []byte(`"stmt":{`)
	pieces := bytes.Split(body, start)
	// A claim takes the writer at once, because its reads would otherwise wait for a leader.
	if number == 0 && r.deferredBegin != "" {
		pieces[1] = bytes.Replace(pieces[1], appendString(nil, r.deferredBegin), []byte(`"BEGIN IMMEDIATE"`), 1)
	}
	out = append(out, pieces[0]...)
	for position, piece := range pieces[1:] {
		out = append(out, start...)
		if stamp, ok := r.run.stamps[place{number, position}]; ok {
			out = append(appendString(append(out, `"stamp":`...), stamp), ',')
		}
		out = append(out, piece...)
	}
	if number == 0 {
		out = append(appendString(append(out[:len(out)-1], `,"claim":`...), r.run.ticket), '}')
	}
	return out
}

// claim follows a failed attempt. It returns true if the transaction has moved to a new stream, to
// which the request must go again. Otherwise the stream is as it was.
func (s *stream) claim(ctx context.Context, d *delivery, failure *Error) bool {
	if !failure.isUnanswered() || !d.mayRepeat || d.hasClaimed || s.recorded.run.ticket == "" || len(s.cluster.nodes) == 1 {
		return false
	}
	d.hasClaimed = true
	// The baton from before the transaction has the PRAGMAs and the counters.
	own := stream{cluster: s.cluster, choice: s.choice, clusterID: s.clusterID, baton: s.recorded.baton}
	repeated, ok := own.sendClaim(ctx, &s.recorded, &d.backoff)
	if !ok {
		own.close()
		return false
	}
	if errors.Is(failure, errSilent) { // The node may come back, and take the writer for the old stream.
		s.cluster.closeStream(s.choice.node, s.baton)
	}
	s.choice.failed.Store(true)
	s.leaveNode()
	s.http, s.choice, s.baton, s.recorded.run = own.http, own.choice, own.baton, repeated
	d.staysOnNode, d.isLinearizable = true, true
	if !d.mayHaveCommitted {
		d.forgetKey()
	}
	return true
}

// sendClaim sends each request once, and one at a time, so that nothing runs after a result has differed.
func (s *stream) sendClaim(ctx context.Context, r *record, limit *backoff) (repeated run, ok bool) {
	// Looking for the leader would take until the election is over, and lose the first place.
	lost := slices.Index(s.cluster.nodes, s.choice.node)
	others := slices.Concat(s.cluster.nodes[lost+1:], s.cluster.nodes[:lost])
	for number := 0; number < len(r.requests); {
		if ctx.Err() != nil || limit.left(s.cluster.config.Timeout) <= 0 {
			return run{}, false
		}
		if number == 0 {
			s.choice, others = &choice{node: others[0]}, others[1:]
		}
		d := r.delivery(number)
		d.body, d.staysOnNode = r.claimBody(number, d.body), true
		answer, failure := s.attempt(ctx, &d)
		if failure != nil {
			if number == 0 && len(others) > 0 && (failure.Code == codeUnavailable || failure.isUnsent) {
				continue
			}
			return run{}, false
		}
		answer.last.parts.close()
		s.baton, s.inTransaction = answer.baton, !answer.isAutocommit
		if !s.inTransaction || answer.digest != r.requests[number].digest {
			return run{}, false
		}
		repeated.note(number, &answer)
		number++
	}
	return repeated, true
}

// commitAgain sends a commit on the claim's stream, while that of the old stream is in doubt. Its
// results are those of deliver.
func (s *stream) commitAgain(ctx context.Context, d *delivery) (reply, error) {
	d.mayCommitEmpty = false
	answer, failure := s.attempt(ctx, d)
	if failure == nil && (answer.err == nil || answer.isReplayed || answer.err.Code == codeCommitted) && s.settle(d, &answer) {
		return answer, nil
	}
	if failure == nil {
		s.baton, s.inTransaction, failure = answer.baton, !answer.isAutocommit, answer.err
	}
	if failure.Code == codeCommitted {
		return reply{}, s.giveUp(ctx, d, failure)
	}
	// Using the key up needs the writer, which a failed COMMIT can still hold.
	s.abandon(s.inTransaction)
	return s.settleBoth(ctx, d, failure)
}

// settleBoth finds out whether either commit has taken effect, after the second has failed with `last`.
// If neither ever will, the transaction counts as lost. Looking the key up would fence only one stream.
func (s *stream) settleBoth(ctx context.Context, d *delivery, last *Error) (reply, error) {
	for baton, failure := d.baton, last; ; {
		if failure.isFault() {
			s.choice.failed.Store(true)
			s.leaveNode()
		}
		s.choice = s.cluster.choose(ctx)
		if failure = s.commitNothing(ctx, d.key); failure == nil {
			d.forgetKey()
			d.isLost = !last.isFault() || !last.isIntended()
			return reply{}, last.withoutEffect()
		}
		if failure.Code == codeKeyReused {
			var answer reply
			s.baton = baton
			if answer, failure = s.attempt(ctx, d); failure == nil {
				if (answer.err == nil || answer.isStored || answer.err.Code == codeCommitted) && s.settle(d, &answer) {
					return answer, nil
				}
				failure = answer.err
			}
		}
		if !failure.isFault() || failure.isFinal || failure.reason == reasonKeyExpired || !s.cluster.mayRepeat(ctx, &d.backoff) {
			return reply{}, s.giveUp(ctx, d, failure)
		}
	}
}
