// Follows the change feed, and resumes it on another node after a failure.

package lockstep

import (
	"bufio"
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Position is a place in the change feed. Store all of it: the timestamp and the cluster ID let the
// server notice that the position is from before a restore.
type Position struct {
	Index     uint64 `json:"index"`
	Timestamp int64  `json:"commit_timestamp"` // Of the last commit, in Unix milliseconds.
	ClusterID string `json:"cluster_id"`
}

// Commit has all events of one log entry. It has none if it only reports a new position.
type Commit struct {
	Position
	Events []Event `json:"events"`
}

// Event is one change. docs/reference/changes.md says which fields each Op has.
type Event struct {
	Op       string `json:"op"` // INSERT, UPDATE, DELETE, SCHEMA, LOAD or GAP.
	Table    string `json:"table"`
	NewTable string `json:"new_table"`
	OldRowID int64  `json:"old_row_id"`
	NewRowID int64  `json:"new_row_id"`
	Before   Row    `json:"before"`
	After    Row    `json:"after"`
	SQL      string `json:"sql"`
	Error    string `json:"error"`
}

// Row maps column names to nil, int64, float64, string or []byte.
type Row map[string]any

// UnmarshalJSON reads a row of the feed, in which a BLOB is an array of bytes.
func (r *Row) UnmarshalJSON(data []byte) error {
	var columns map[string]json.RawMessage
	if err := json.Unmarshal(data, &columns); err != nil || columns == nil {
		return err
	}
	*r = make(Row, len(columns))
	for name, text := range columns {
		value, err := decodeFeedValue(text)
		if err != nil {
			return fmt.Errorf("column %q: %w", name, err)
		}
		(*r)[name] = value
	}
	return nil
}

func decodeFeedValue(text json.RawMessage) (any, error) {
	switch {
	case text[0] == 'n':
		return nil, nil
	case text[0] == '"':
		var value string
		err := json.Unmarshal(text, &value)
		return value, err
	case text[0] == '[':
		value := []byte{}
		err := json.Unmarshal(text, &value)
		return value, err
	case !bytes.ContainsAny(text, ".eE"):
		return strconv.ParseInt(string(text), 10, 64)
	}
	value, err := strconv.ParseFloat(string(text), 64)
	if errors.Is(err, strconv.ErrRange) {
		err = nil // This is how the feed writes infinity.
	}
	return value, err
}

// FeedOptions selects a part of the change feed.
type FeedOptions struct {
	// After is the position of the last commit that was processed. Nil means the present, and the
	// zero Position means the beginning of the database.
	After *Position
	// Tables are the tables to follow. None means all.
	Tables []string
}

// FollowChanges calls handle for each commit, once and in order, until the context ends or handle
// returns an error. The first call has no events and reports where the feed begins. After a failure
// the feed continues on any node; it ends only if none serves it within the timeout. An error that
// matches [ErrChangesLost] means that the consumer has to read the tables again.
func FollowChanges(ctx context.Context, db *sql.DB, options FeedOptions, handle func(Commit) error) error {
	opened, _ := db.Driver().(Driver)
	if opened.cluster == nil {
		return errors.New("lockstep: FollowChanges needs a database that was opened with this driver")
	}
	for _, table := range options.Tables {
		if table == "" || strings.Contains(table, ",") {
			return fmt.Errorf("lockstep: the feed cannot select the table %q; follow all tables instead", table)
		}
	}
	f := feed{cluster: opened.cluster, options: options, handle: handle}
	for {
		if failure := f.cluster.reviewChoice(ctx); failure != nil {
			return failure
		}
		choice := f.cluster.choose(ctx)
		failure, err := f.follow(ctx, choice)
		if err != nil {
			return err
		}
		if ctx.Err() == nil && failure.isFault() {
			choice.failed.Store(true)
			if f.cluster.mayRepeat(ctx, &f.pauses) {
				continue
			}
			if failure.Code != codeWrongCluster {
				failure.Code = codeUnavailable
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return failure
	}
}

type feed struct {
	cluster  *cluster
	options  FeedOptions // After advances with every call of handle.
	handle   func(Commit) error
	hasBegun bool
	pauses   backoff
}

type feedLine struct {
	Commit
	More   bool   `json:"more"`
	Error  string `json:"error"`
	Status int    `json:"status"`
}

func (f *feed) target() string {
	query := url.Values{"blob_array": {""}}
	if after := f.options.After; after != nil {
		query.Set("since", strconv.FormatUint(after.Index, 10))
		if after.Timestamp != 0 {
			query.Set("since_timestamp", strconv.FormatInt(after.Timestamp, 10))
		}
		if after.ClusterID != "" {
			query.Set("cluster_id", after.ClusterID)
		}
	}
	if len(f.options.Tables) > 0 {
		query.Set("tables", strings.Join(f.options.Tables, ","))
	}
	return "/db/changes?" + query.Encode()
}

func feedFailure(address string, status int, text string) *Error {
	code := codeInvalid
	switch {
	case status == 410:
		code = codeChangesLost
	case status == 401 || status == 403:
		code = codeNoAccess
	case status >= 500:
		code = codeUnavailable
	}
	return newError(code, "%s ended the change feed with status %d: %.500q", address, status, strings.TrimSpace(text))
}

func (f *feed) checkCluster(ctx context.Context, got report) *Error {
	defer f.cluster.noteSize(got.clusterID, got.isAlone) // The first report sets the ID below.
	switch own := f.cluster.clusterID(); {
	case got.isForeign(own):
		return f.cluster.meetStranger(ctx, own, got)
	case got.clusterID != "":
		return f.cluster.admit(got.node.address, got.clusterID)
	}
	return nil
}

// follow reads from one node. It returns why that ended, or else the error of handle.
func (f *feed) follow(ctx context.Context, from *choice) (*Error, error) {
	address := from.node.address
	// A node of another cluster would report that the position is lost, or serve its own changes.
	if failure := f.checkCluster(ctx, from.node.probe(ctx, f.cluster.clusterID())); failure != nil {
		return failure, nil
	}
	h, failure := from.node.connect(ctx, true)
	if failure != nil {
		return failure, nil
	}
	defer h.socket.abort()
	defer h.socket.watch(ctx)()
	head, err := h.send(call{target: f.target()})
	if err != nil {
		return networkError(address, err, false), nil
	}
	f.cluster.hasResponded.Store(true)
	// Behind a load balancer, this may be another node than the one that was asked.
	if got := head.reportOf(from.node); got.isForeign(f.cluster.clusterID()) {
		return f.checkCluster(ctx, got), nil
	}
	if head.status != 200 {
		body, _ := head.readAll(nil)
		return feedFailure(address, head.status, string(body)), nil
	}
	lines := bufio.NewReader(&head)
	// Every connection gets a first line, so only a second one or the connection's age shows progress.
	defer func(began time.Time) {
		if time.Since(began) > healthCheckAfter {
			f.pauses = backoff{}
		}
	}(time.Now())
	var events []Event // Of a commit that takes several lines.
	for isFirst := true; ; isFirst = false {
		var line feedLine
		text, err := lines.ReadBytes('\n')
		if err == nil {
			err = json.Unmarshal(text, &line)
		}
		if err != nil || ctx.Err() != nil {
			return networkError(address, errors.Join(err, ctx.Err()), false), nil
		}
		if line.Error != "" {
			return feedFailure(address, line.Status, line.Error), nil
		}
		if events = append(events, line.Events...); line.More {
			continue
		}
		line.ClusterID, line.Events, events = head.clusterID, events, nil
		if err := f.deliver(line.Commit); err != nil {
			return nil, err
		}
		if isFirst {
			continue
		}
		f.pauses = backoff{}
		if failure := f.cluster.reviewChoice(ctx); failure != nil {
			return failure, nil
		}
		if own := f.cluster.clusterID(); head.reportOf(from.node).isForeign(own) {
			return f.cluster.wrongCluster(address, own, head.clusterID), nil
		}
		// A node that is cut off from the others keeps reporting its old position.
		if len(line.Events) == 0 && len(f.cluster.nodes) > 1 {
			if f.cluster.session != nil {
				if from.node.probe(ctx, f.cluster.clusterID()).rank(f.cluster.clusterID()) < rankKnowsLeader {
					return newError(codeUnavailable, "%s knows no leader", address), nil
				}
			} else if found := f.cluster.lookUp(ctx, from.node); found.isLeader && found.node != from.node {
				return newError(codeUnavailable, "%s is not the leader", address), nil
			}
		}
	}
}

func (f *feed) deliver(commit Commit) error {
	if f.hasBegun && len(commit.Events) == 0 && commit.Index <= f.options.After.Index {
		return nil
	}
	if f.cluster.session != nil && len(commit.Events) > 0 {
		f.cluster.session.NoteCommit(commit.ClusterID, commit.Index)
	}
	position := commit.Position
	f.hasBegun, f.options.After = true, &position
	return f.handle(commit)
}
