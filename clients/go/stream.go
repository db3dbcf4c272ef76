// A Hrana stream that survives failures. This file decides which requests are sent again, and where.
//
// Sending a request again is safe in each of these cases:
//   - It has an idempotency key, so it commits at most once.
//   - It begins a transaction, so it commits nothing.
//   - It continues a transaction. Its baton then works only once, and a second use rolls the
//     transaction back, which also frees the writer.

package lockstep

import (
	"context"
	"errors"
	"slices"
	"syscall"

	"lockstep/internal/session"
)

type request struct {
	statements []statement
	wantsRows  bool // Those of the last statement.
	mayCommit  bool // Outside a transaction this goes by first words, and only decides the kind of error.
	isOneShot  bool // It ends a transaction without a write, and is not worth repeating.

	// These matter only to a pool with session reads.
	isLinearizable bool
	floors         []*session.Floor
}

func (r *request) mayOpen() bool { return len(r.statements) > 0 && r.statements[0].verb.mayOpen() }

type stream struct {
	cluster *cluster
	http    *httpConn // Nil while there is no connection.
	choice  *choice   // Where the last request went.

	baton         string // Empty if a new stream has to be opened.
	clusterID     string // Of the cluster that the baton is from, if that has told it.
	inTransaction bool
	usedWriter    bool      // A node has said so of the open transaction, or else of the last request.
	mayHaveTemp   bool      // The server may keep TEMP objects for the stream.
	settings      []setting // Applied to every new stream.
	recorded      record

	temp           tempObjects
	hasChangedRows bool     // A statement of the connection may have done so.
	lostCounters   counters // Their values are not the connection's, because its stream was replaced.

	head, body []byte // Buffers for the two parts of a request.
}

// delivery is the state of one request across its attempts.
type delivery struct {
	request
	backoff
	key              string // The first attempt makes it, if the request needs one.
	body             []byte
	counters         counters // The request needs their values from earlier requests.
	conflicts        int
	continues        bool // The request belongs to a transaction that an earlier request began.
	isRepeat         bool // It is from the record of a transaction whose stream was lost.
	mayHaveRun       bool // An attempt has had no definite response.
	mayHaveCommitted bool
	staysOnNode      bool
	mayCommitEmpty   bool   // The server need not store the key if the transaction has changed nothing.
	baton            string // That of the last attempt.

	mayRepeat  bool   // The transaction can be repeated if its stream is lost.
	isLost     bool   // The transaction has ended with its stream, and can never commit.
	hasClaimed bool   // The call has made its one claim, with or without success.
	strayBaton string // Set if that stream's node is out of reach, and so may still have it.
}

func (s *stream) newDelivery(r request) delivery {
	d := delivery{request: r, continues: s.inTransaction, staysOnNode: s.inTransaction, counters: inheritedCounters(r.statements)}
	d.body = appendRequests(s.body[:0], r.statements, r.wantsRows)
	s.body = keepIfSmall(d.body)
	return d
}

// deliver sends a request until there is a final answer. The failure of a statement is in the reply.
// A reply without an error may cover only the first statements, which have then committed. After
// an error, an open transaction is gone unless the field inTransaction is still set.
func (s *stream) deliver(ctx context.Context, d *delivery) (reply, error) {
	for {
		answer, failure := s.attempt(ctx, d)
		switch {
		case failure != nil && failure.Code == codeKeyReused && d.mayHaveCommitted && !d.continues:
			// The response to useUpKey was lost. Its stored success proves that the request has not committed.
			if failure = s.useUpKey(ctx, d.key); failure == nil {
				d.forgetKey()
				continue
			}
		case failure != nil && failure.Code == codeInvalid && failure.isUnsent && d.mayHaveCommitted && !d.continues:
			// The new stream lacks what the request needs. That is the outcome, once no earlier attempt can commit.
			if s.useUpKey(ctx, d.key) == nil {
				d.forgetKey()
			}
		case failure != nil:
		case !s.settle(d, &answer):
			failure = answer.err
		case answer.err != nil && d.mayHaveCommitted && !d.continues && !answer.isStored:
			failure = s.useUpKey(ctx, d.key) // The error is not a stored one.
		}
		if failure == nil {
			return answer, nil
		}
		if failure.reason == reasonKeyExpired {
			failure = d.afterKeyExpiry(failure)
		}
		s.noteDoubt(d, failure)
		// The lookup of a commit's key no longer tells that an operator or a limit has ended the transaction.
		d.mayRepeat = d.mayRepeat && !(failure.isRollback() && failure.isIntended())
		if s.claim(ctx, d, failure) {
			if d.mayHaveCommitted {
				return s.commitAgain(ctx, d)
			}
			continue
		}
		if !s.prepareRepeat(d, failure) || !s.cluster.mayRepeat(ctx, &d.backoff) {
			return reply{}, s.giveUp(ctx, d, failure)
		}
		if failure.Code == codeConflict && !d.continues {
			s.lockIfStarving(ctx, d)
		}
	}
}

// settle takes over the stream's state from a reply, and returns false if the request must be repeated.
func (s *stream) settle(d *delivery, answer *reply) bool {
	failure := answer.err
	isFault := failure != nil && failure.isFault()
	if isFault && d.continues && d.mayCommit && (d.mayHaveCommitted || !failure.isRollback()) {
		return false // Only the old baton makes the server look the key up and fence the stream.
	}
	s.baton, s.inTransaction = answer.baton, !answer.isAutocommit
	s.usedWriter = answer.usedWriter || (s.usedWriter && d.continues)
	switch {
	case !isFault:
	case d.continues:
		d.isLost = !d.mayCommit && failure.isLoss()
		answer.err = failure.withoutEffect()
	// The remaining statements get a new key, so no attempt with this key may still run them.
	case !d.mayOpen() && answer.succeeded > 0 && failure.Code != codeUnknown && (!d.mayHaveRun || answer.isStored):
		answer.err = nil
	default:
		if s.inTransaction {
			s.startAgain(d, d.baton)
		}
		return false
	}
	return true
}

// startAgain gives up the stream of a request that continues no transaction. `baton` is the one from
// before the request. It still has the counters, which a trigger or a default may read.
func (s *stream) startAgain(d *delivery, baton string) {
	keepsCounters := s.hasChangedRows && d.mayOpen() && !s.mayHaveTemp
	if s.abandon(true); keepsCounters {
		s.baton = baton
	}
}

// noteDoubt records whether the failed attempt may have run.
func (s *stream) noteDoubt(d *delivery, failure *Error) {
	// A node that passes a request on to the stream's owner may be unable to look up its key.
	isPassedOn := d.continues || s.mayHaveTemp
	if !failure.isUnsent && (failure.Code == codeUnknown || (failure.isOverload() && isPassedOn)) {
		d.mayHaveRun, d.mayHaveCommitted = true, d.mayCommit
	}
}

// prepareRepeat returns false if the failure is final.
func (s *stream) prepareRepeat(d *delivery, failure *Error) bool {
	// A silent node may come back, and continue a transaction that holds the writer. So its stream is
	// closed, which gives up the transaction unless it is committing.
	isSilent := errors.Is(failure, errSilent)
	switch {
	case !failure.isFault() || failure.isFinal || d.isOneShot, isSilent && d.continues && !d.mayCommit:
		return false
	case s.ownerIsDown(d, failure):
		return false
	case isSilent && d.continues:
		s.cluster.closeStream(s.choice.node, s.baton)
	case isSilent && (d.mayOpen() || s.mayHaveTemp):
		s.startAgain(d, s.baton)
	case d.continues && failure.Code == codeExpired:
		d.mayHaveCommitted = false
		return false
	case d.continues && !d.mayHaveCommitted && (failure.isRollback() || failure.Code == codeBatonReused):
		return false
	case failure.isDeliberate() && !d.continues:
		return false
	case failure.Code == codeExpired:
		s.abandon(false)
	}
	// After a broken connection the same node is asked once more. It may only have closed an idle
	// connection, and otherwise it rolls back what the lost request has left open.
	isBroken := failure.cause != nil && !failure.isUnsent && !isSilent
	d.staysOnNode = (isBroken && d.failures == 0) || failure.Code == codeBatonReused || failure.Code == codeConflict
	if !d.staysOnNode {
		s.choice.failed.Store(true)
		s.leaveNode()
	}
	return true
}

// ownerIsDown reports that the transaction should be repeated at once. Another node would wait 2.5 s
// for the owner before it declared the stream lost.
func (s *stream) ownerIsDown(d *delivery, failure *Error) bool {
	return d.mayRepeat && !d.mayCommit && s.choice.isLeader && errors.Is(failure, syscall.ECONNREFUSED)
}

// giveUp makes sure that the request leaves no transaction behind, and returns the caller's error.
func (s *stream) giveUp(ctx context.Context, d *delivery, failure *Error) error {
	if failure.keepsBaton() && !d.mayHaveCommitted {
		return failure
	}
	isOutOfReach := errors.Is(failure, errSilent) || s.ownerIsDown(d, failure)
	if isOutOfReach && ctx.Err() == nil {
		s.choice.failed.Store(true)
		d.strayBaton = s.baton
	}
	// In response to a key, STREAM_EXPIRED says that the stream has been fenced without a commit.
	d.isLost = d.continues && ctx.Err() == nil && !d.mayHaveCommitted && (isOutOfReach || failure.isLoss()) &&
		(!d.mayCommit || failure.Code == codeExpired)
	// A request that the server has failed with one of these codes has closed its stream.
	s.abandon((d.continues || d.mayOpen() || s.mayHaveTemp) && !failure.isRollback() && failure.Code != codeExpired)
	var last error = failure
	if failure.isFault() && ctx.Err() != nil {
		last = ctx.Err()
	}
	switch {
	case d.mayHaveCommitted && failure.Code != codeCommitted:
		return outcomeUnknown(last)
	case last != error(failure):
		return last
	case !s.cluster.hasResponded.Load() && failure.Code == codeUnknown && failure.cause != nil:
		return neverResponded(failure)
	case d.mayHaveRun && d.key != "" && !d.mayCommit && failure.isFault():
		return failure.ofUnansweredRead()
	}
	return failure.withoutEffect()
}

// abandon makes the next request open a new stream.
func (s *stream) abandon(mustClose bool) {
	if mustClose && s.baton != "" {
		s.cluster.closeStream(s.choice.node, s.baton)
	}
	s.baton, s.inTransaction, s.mayHaveTemp = "", false, false
}

func (s *stream) close() {
	s.abandon(s.inTransaction || s.mayHaveTemp)
	s.disconnect()
}

func (s *stream) disconnect() {
	if s.http != nil {
		s.http.socket.Close()
		s.http = nil
	}
}

// leaveNode drops all connections to the node at the other end, so that a load balancer can choose another.
func (s *stream) leaveNode() {
	if s.http != nil {
		s.http.giveUpNode()
	}
	s.disconnect()
}

// attempt sends the request once. A stream is opened first, because a transaction that began
// without a baton could not be rolled back if its first response were lost.
func (s *stream) attempt(ctx context.Context, d *delivery) (reply, *Error) {
	if failure := s.cluster.reviewChoice(ctx); failure != nil {
		return reply{}, failure
	}
	target := pipelinePath
	if !d.staysOnNode {
		s.choice = s.cluster.choose(ctx)
		if s.choice.isLeader && d.failures == 0 && !s.cluster.config.PreferFirst {
			target = leaderOnlyPath // This notices a new leader without an extra request.
		}
	}
	if id := s.cluster.clusterID(); id != s.clusterID {
		if s.clusterID != "" && (d.continues || d.isRepeat || d.mayHaveCommitted) {
			return reply{}, clusterReplaced(s.clusterID, id)
		}
		if s.clusterID != "" {
			s.abandon(false)
			d.key = "" // It names an index of the old cluster.
		}
		s.clusterID = id
	}
	// Opening a stream is quick, unless an earlier attempt has shown otherwise.
	if failure := s.connect(ctx, s.baton != "" || d.failures > 0); failure != nil {
		return reply{}, failure
	}
	if s.baton == "" {
		answer, failure := s.openStream(ctx, target, s.settings)
		if failure != nil {
			return reply{}, failure
		}
		s.temp.lose()
		if s.hasChangedRows {
			s.lostCounters = allCounters
		}
		if s.baton = answer.baton; len(d.statements) == 0 {
			return answer, nil
		}
	}
	if !d.continues {
		if failure := s.temp.report(); failure != nil {
			return reply{}, failure
		}
	}
	if failure := s.checkCounters(d.counters); failure != nil {
		return reply{}, failure
	}
	if failure := s.giveKey(ctx, d, target); failure != nil {
		return reply{}, failure
	}
	d.baton = s.baton
	c := call{target: target, key: d.key, readLevel: s.readLevel(d)}
	if d.mayCommitEmpty {
		c.options = "empty-commit"
	}
	return s.post(ctx, c, s.baton, d.body, d.statements, d.floors)
}

// openStream sends a request without a baton. The server keeps nothing for the new stream.
func (s *stream) openStream(ctx context.Context, target string, settings []setting) (reply, *Error) {
	pragmas := make([]statement, len(settings))
	for i, each := range settings {
		pragmas[i].sql = "PRAGMA " + each.name + each.assignment
	}
	answer, failure := s.post(ctx, call{target: target}, "", appendRequests(nil, pragmas, false), pragmas, nil)
	if failure == nil {
		failure = answer.err
	}
	if failure != nil {
		failure.isUnsent = true
	}
	return answer, failure
}

// readLevel returns "" if the request takes no part in the pool's position. Every repeat is linearizable.
func (s *stream) readLevel(d *delivery) string {
	switch {
	case s.cluster.session == nil || d.isOneShot || len(d.statements) == 0:
		return ""
	case d.isLinearizable || d.isRepeat || d.failures > 0:
		return readLinearizable
	}
	return readSession
}

// connect makes sure that there is a connection to the chosen node.
func (s *stream) connect(ctx context.Context, mayBeSlow bool) (failure *Error) {
	if s.http == nil || s.http.node != s.choice.node || s.http.isStale() {
		s.disconnect()
		s.http, failure = s.choice.node.connect(ctx, mayBeSlow)
	}
	return failure
}

func (s *stream) post(ctx context.Context, c call, baton string, requests []byte, statements []statement,
	floors []*session.Floor) (reply, *Error) {
	if failure := s.connect(ctx, true); failure != nil {
		return reply{}, failure
	}
	h, address := s.http, s.choice.node.address
	s.head = appendBaton(s.head[:0], baton)
	var ticket session.Ticket
	if c.readLevel != "" {
		ticket = s.cluster.session.Begin(s.clusterID, floors)
	}
	c.clusterID, c.position = s.clusterID, ticket.Position
	head, err := h.exchange(ctx, c, s.head, requests)
	if c.readLevel != "" {
		s.cluster.session.End(ticket, head.position)
	}
	if head.closes {
		s.http = nil
	}
	if failure, ok := err.(*Error); ok {
		return reply{}, failure
	}
	if err != nil {
		if errors.Is(err, errSilent) && ctx.Err() == nil {
			h.giveUpNode()
		}
		return reply{}, networkError(address, err, false)
	}
	if !s.cluster.hasResponded.Load() {
		s.cluster.hasResponded.Store(true)
	}
	failure := s.refusal(ctx, c.target, &head)
	if head.clusterID == s.clusterID {
		s.cluster.keys.observe(s.clusterID, head.index)
	}
	if s.cluster.noteSize(head.clusterID, head.isAlone); failure != nil {
		head.parts.close()
		return reply{}, failure
	}
	answer, err := decodeReply(head.body, head.parts, statements)
	if err != nil {
		s.disconnect()
		return reply{}, networkError(address, err, false)
	}
	if head.isStreamLost {
		s.temp.lose()
	}
	// Release 0.4.0 marks a stored response only by the lack of a baton.
	answer.isStored, answer.isReplayed = head.isReplayed || answer.baton == "", head.isReplayed
	if answer.err != nil {
		answer.err.isStreamLost, answer.err.reason = head.isStreamLost, head.reason
		answer.err.explainLargeResult()
	}
	return answer, nil
}

// refusal returns the failure of a whole request, if the response reports one or is from the wrong cluster.
func (s *stream) refusal(ctx context.Context, target string, head *response) *Error {
	address := s.choice.node.address
	if head.status == 301 && target == leaderOnlyPath {
		return &Error{Code: codeUnavailable, Message: address + " is no longer the leader", isUnsent: true}
	}
	if head.status != 200 || (head.parts != nil && isFailure(head.body)) {
		failure := decodeFailure(address, head.status, head.body)
		if failure.reason = head.reason; failure.Code == codeWrongCluster {
			s.leaveNode()
			return s.cluster.meetStranger(ctx, s.clusterID, head.reportOf(s.choice.node))
		}
		return failure
	}
	if s.clusterID == "" {
		failure := s.cluster.admit(address, head.clusterID)
		if failure != nil && s.baton == "" { // The request has only opened a stream.
			s.disconnect()
			return failure
		}
		s.clusterID = head.clusterID
	}
	return nil
}

// remember records what a statement that succeeded has added to the stream.
func (s *stream) remember(done *statement, inTransaction bool) {
	s.mayHaveTemp = s.mayHaveTemp || done.mayAddTemp
	s.temp.note(done)
	// SQLite ignores PRAGMA foreign_keys inside a transaction.
	if name := done.setting.name; name != "" && (name != "foreign_keys" || !inTransaction) {
		s.settings = append(slices.DeleteFunc(slices.Clone(s.settings), func(old setting) bool { return old.name == name }), done.setting)
	}
}
