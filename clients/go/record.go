// Continues a transaction whose stream is lost, usually because its node has died.
//
// The driver records the requests of the open transaction and a hash of each response. It sends
// them again on a new stream. If every response is the same, the program cannot tell the new
// transaction from the old one, and the request that failed is sent next.
//
// The transaction commits at most once:
//   - A request that may commit is sent again only after the cluster has looked its key up and
//     fenced the old stream. It keeps that key.
//   - The old stream gets no other request that could commit it.
//   - No recorded request can commit, even if its statements now have other results.
//
// claim.go repeats a transaction earlier, while its stream may still be there.

package lockstep

import (
	"context"
	"hash/maphash"
	"time"
)

const (
	// These two are the server's. A statement and each argument count their bytes, but at least 8.
	recordBytesMax = 1 << 20
	itemBytesMin   = 8
	// A request repeats its transaction at most this often.
	repeatsMax = 4
)

var digestSeed = maphash.MakeSeed()

type record struct {
	isComplete bool // It has all that the open transaction has done and seen.
	// The stream before the transaction. Such a baton works on every node, and holds the PRAGMAs and
	// the value of last_insert_rowid().
	baton    string
	settings []setting
	bodies   []byte // As sent, so the caller may reuse the memory of its arguments.
	requests []recordedRequest
	size     int // It counts towards recordBytesMax.
	// The counters that the stream lacked before the transaction, that the transaction has taken from
	// before it, and that it has set.
	lostCounters, usedCounters, setCounters counters

	hasChangedRows bool
	deferredBegin  string // The text of the first statement, if that is a deferred BEGIN.
	run            run    // The first one, or the latest repeat that has succeeded.
}

type recordedRequest struct {
	end, statements int // `end` is an offset in `bodies`.
	digest          uint64
}

func (s *statement) recordedSize() int {
	size := max(itemBytesMin, len(s.sql))
	for _, arg := range s.args {
		length := 0
		switch value := arg.Value.(type) {
		case string:
			length = len(value)
		case []byte:
			length = len(value)
		case time.Time:
			length = len(value.Format(timeLayouts[0]))
		}
		size += max(itemBytesMin, length)
	}
	return size
}

// explainTooLarge names the limit in the error of a lost transaction that has outgrown its record.
func explainTooLarge(answer *reply, err error) {
	failure := answer.err
	if err != nil {
		failure, _ = err.(*Error)
	}
	if failure != nil {
		failure.Message += "; the driver could not repeat the transaction, because its SQL and arguments exceed 1 MiB"
	}
}

// record adds a request that has left a transaction open.
func (s *stream) record(d *delivery, answer *reply) {
	r := &s.recorded
	if !d.continues {
		// BEGIN EXCLUSIVE promises that no other transaction writes before it ends.
		*r = record{isComplete: !d.statements[0].isExclusive, baton: d.baton, settings: s.settings,
			bodies: keepIfSmall(r.bodies)[:0], requests: r.requests[:0], lostCounters: s.lostCounters}
		if d.statements[0].isDeferred {
			r.deferredBegin = d.statements[0].sql
		}
	}
	for i := range d.statements {
		r.size += d.statements[i].recordedSize()
	}
	// A COMMIT that has failed, or that a failure has skipped, might succeed in a repeat.
	if r.size > recordBytesMax || (answer.err != nil && (d.mayCommit || answer.err.isFault())) {
		r.isComplete = false
	}
	if r.isComplete {
		r.usedCounters |= d.counters &^ r.setCounters
		r.setCounters |= answer.setCounters()
		r.hasChangedRows = r.hasChangedRows || answer.allChanges != 0
		r.run.note(len(r.requests), answer)
		r.bodies = append(r.bodies, d.body...)
		r.requests = append(r.requests, recordedRequest{len(r.bodies), len(d.statements), answer.digest})
	}
}

// send delivers a request, and repeats its transaction if the stream is lost. See deliver for the result.
func (s *stream) send(ctx context.Context, r request) (reply, error) {
	if err := ctx.Err(); err != nil {
		return reply{}, err
	}
	d := s.newDelivery(r)
	mayRepeat := d.continues && s.recorded.isComplete && !s.mayHaveTemp && !r.isOneShot && r.statements[0].verb != verbRollback
	for repeats := 0; ; repeats++ {
		d.mayRepeat = mayRepeat && repeats < repeatsMax
		// Without a stored key, a lost node means a repeat. That must be possible, and is not
		// worth the risk for a transaction that has reported changes.
		d.mayCommitEmpty = d.mayRepeat && r.statements[len(r.statements)-1].verb == verbCommit && !s.recorded.hasChangedRows
		answer, err := s.deliver(ctx, &d)
		if !d.isLost || !d.mayRepeat {
			if d.isLost && s.recorded.size > recordBytesMax {
				explainTooLarge(&answer, err)
			}
			if err == nil && s.inTransaction {
				s.record(&d, &answer)
			}
			return answer, err
		}
		s.closeStray(ctx, &d)
		if err := s.repeat(ctx); err != nil {
			return reply{}, err
		}
		r.isLinearizable = true
		d = delivery{request: r, key: d.key, body: d.body, counters: d.counters, continues: true, staysOnNode: true, hasClaimed: d.hasClaimed}
	}
}

// closeStray asks another node to close the lost stream. If the owner is alive, it then frees the writer.
func (s *stream) closeStray(ctx context.Context, d *delivery) {
	if d.isLost && d.strayBaton != "" {
		s.cluster.closeStream(s.cluster.choose(ctx).node, d.strayBaton)
	}
}

// repeat rebuilds the transaction on a new stream. After an error, no transaction is open.
func (s *stream) repeat(ctx context.Context) (err error) {
	defer func(current []setting) { s.settings = current }(s.settings)
	s.settings = s.recorded.settings
	for isLost, tries := true, 0; isLost && tries < repeatsMax; tries++ {
		s.baton, s.inTransaction, s.lostCounters = s.recorded.baton, false, s.recorded.lostCounters
		if isLost, err = s.sendRecord(ctx); err != nil {
			s.abandon(s.inTransaction)
		}
	}
	s.lostCounters &^= s.recorded.setCounters
	return err
}

func (s *stream) sendRecord(ctx context.Context) (isLost bool, err error) {
	var repeated run
	for i, each := range s.recorded.requests {
		d := s.recorded.delivery(i)
		answer, err := s.deliver(ctx, &d)
		answer.last.parts.close()
		s.closeStray(ctx, &d)
		switch {
		case err != nil:
			return d.isLost, err
		case answer.err != nil && answer.err.isFault():
			return d.isLost, answer.err
		case answer.digest != each.digest || !s.inTransaction:
			return false, newError(codeAborted, "the transaction was interrupted, and a repeat of its statements gave other results; "+
				"it had no effect, so run it again (%s)", codeAborted)
		}
		repeated.note(i, &answer)
	}
	s.recorded.run = repeated
	return false, nil
}

// delivery prepares the repeat of the request with this number.
func (r *record) delivery(number int) delivery {
	each, start := r.requests[number], 0
	d := delivery{statements: make([]statement, each.statements), isRepeat: true}
	if number == 0 {
		d.statements[0].verb, d.counters = verbBegin, r.usedCounters
	} else {
		start, d.continues, d.staysOnNode = r.requests[number-1].end, true, true
	}
	d.body = r.bodies[start:each.end]
	return d
}
