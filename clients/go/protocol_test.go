package lockstep

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/session"
)

func readResponse(text string) (string, error) {
	head, err := readHead(bufio.NewReader(strings.NewReader(text)))
	if err != nil {
		return "", err
	}
	body, err := head.readAll(nil)
	return string(body), err
}

func TestOnlyACompleteResponseIsAccepted(t *testing.T) {
	const status = "HTTP/1.1 200 OK\r\n"
	for _, whole := range []string{
		status + "content-length: 5\r\n\r\nhello",
		status + "Transfer-Encoding: chunked\r\n\r\n2;x=y\r\nhe\r\n3\r\nllo\r\n0\r\nA: b\r\n\r\n",
	} {
		if body, err := readResponse(whole); body != "hello" || err != nil {
			t.Errorf("%q: got %q and the error %v", whole, body, err)
		}
		for length := range len(whole) {
			if _, err := readResponse(whole[:length]); err == nil {
				t.Errorf("accepted %q", whole[:length])
			}
		}
	}
	for _, bad := range []string{
		"SSH-2.0-server\r\n", status + "Content-Length: -1\r\n\r\n", status + "Content-Length: 9000000000000000000\r\n\r\n",
		status + "Content-Length: 0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", status + "Transfer-Encoding: gzip\r\n\r\n",
		status + "Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n",
	} {
		if _, err := readResponse(bad); err == nil {
			t.Errorf("accepted %q", bad)
		}
	}
}

const sampleReply = `{"results":[{"response":{"result":{"step_errors":[null,{"code":"C","message":"m"},null],"step_results":[
	{"rows":[[{"value":"\u00e9\ud83d\ude00","type":"text"},{"type":"blob","base64":"AP8="}]],"cols":[{"name":"a"},{"name":null}],
	"affected_row_count":2,"last_insert_rowid":"7","future":[{"x":1.5}]},null,null]}},"type":"ok"},
	{"response":{"is_autocommit":true}}],"baton":"b"}`

var sampleStatements = []statement{{countsRows: true}, {}, {}}

func TestReplyIsReadInAnyOrder(t *testing.T) {
	r, err := decodeReply([]byte(sampleReply), nil, sampleStatements)
	got := fmt.Sprintln(r.baton, r.succeeded, r.err, r.isAutocommit, r.last.cells, r.changes, r.rowid, err)
	if got != "b 1 m true [é😀 [0 255]] 2 7 <nil>\n" {
		t.Errorf("got %s", got)
	}
	for length := range len(sampleReply) {
		if _, err := decodeReply([]byte(sampleReply[:length]), nil, sampleStatements); err == nil {
			t.Errorf("accepted the first %d bytes", length)
		}
	}
	if _, err := decodeReply([]byte(`{"results":[{"response":{"is_autocommit":true}}]}`), nil, sampleStatements[:1]); err == nil {
		t.Error("accepted a reply without the statement's result")
	}
}

// A repeat may reach a node that cuts the parts elsewhere, sends none, or does not tell used_writer.
func TestDigestIgnoresHowRowsAreSent(t *testing.T) {
	row := func(n int) string { return fmt.Sprintf(`[{"type":"integer","value":"%d"}]`, n) }
	digest := func(lines, rows, told string) uint64 {
		parts, last, err := drainParts(strings.NewReader(lines + `{"baton":"b","results":[{"response":{"result":{"cols":[{"name":"n"}],` +
			`"rows":[` + rows + `]}}},{"response":{"is_autocommit":false` + told + `}}]}`))
		if lines == "" {
			parts = nil
		}
		r, decodeErr := decodeReply(last, parts, sampleStatements[:1])
		if err != nil || decodeErr != nil {
			t.Fatal(err, decodeErr)
		}
		return r.digest
	}
	whole, both := digest("", row(1)+","+row(2), ""), "["+row(1)+","+row(2)+"]\n"
	if digest(both, "", "") != whole || digest("["+row(1)+"]\n", row(2), `,"used_writer":false`) != whole {
		t.Error("the same rows have different digests")
	}
	if digest("["+row(3)+"]\n", row(2), "") == whole || digest(both, row(2), "") == whole {
		t.Error("different rows have the same digest")
	}
	if _, _, err := drainParts(strings.NewReader(both)); err == nil {
		t.Error("accepted parts without a last line")
	}
}

// A reply that is accepted must have whole rows, because rows.Next relies on that.
func FuzzDecodeReply(f *testing.F) {
	f.Add([]byte(sampleReply))
	f.Fuzz(func(t *testing.T, body []byte) {
		if r, err := decodeReply(body, nil, sampleStatements); err == nil {
			result := rows{table: r.last}
			for result.Next(r.last.cells) == nil {
			}
		}
	})
}

func TestScriptIsGroupedIntoRequests(t *testing.T) {
	statements, err := splitStatements(`a ';'; [;] b; BEGIN; c; ROLLBACK TO s; END; SAVEPOINT s;
		CREATE TEMP TRIGGER t BEGIN SELECT CASE 1 END; END; RELEASE s; -- d;`)
	var requests []string
	for len(statements) > 0 {
		count := requestLength(statements)
		requests = append(requests, fmt.Sprint(count, " to ", statements[count-1].sql))
		statements = statements[count:]
	}
	if got := strings.Join(requests, ", "); err != nil || got != "2 to [;] b, 4 to END, 3 to RELEASE s" {
		t.Errorf("got %s and the error %v", got, err)
	}
}

func TestLateResponseDoesNotRestoreALostPosition(t *testing.T) {
	var tracker session.Tracker
	expect := func(clusterID, wanted string) {
		t.Helper()
		if got := tracker.Begin(clusterID, nil).Position; got != wanted {
			t.Fatalf("got the position %q, want %q", got, wanted)
		}
	}
	early := tracker.Begin("a", nil)
	tracker.End(tracker.Begin("a", nil), "")
	tracker.End(early, "a.7")
	expect("a", "")
	tracker.End(tracker.Begin("a", nil), "a.9")
	tracker.End(tracker.Begin("a", nil), "a.8")
	expect("a", "a.9")
	tracker.NoteCommit("a", 12)
	expect("a", "a.12")

	ofOldCluster := tracker.Begin("a", nil)
	for range 2 {
		expect("b", "")
		tracker.End(tracker.Begin("b", nil), "b.2")
	}
	expect("b", "b.2")
	tracker.End(ofOldCluster, "a.13")
	expect("a", "")
	expect("b", "")
}

func TestMessageTellsTheConstraintOnlyWithoutAnExtendedCode(t *testing.T) {
	for member, isUnique := range map[string]bool{``: true, `,"extended_code":2579`: true, `,"extended_code":1811`: false} {
		body := `{"code":"SQLITE_CONSTRAINT","message":"UNIQUE constraint failed: t.v"` + member + `}`
		if readError(&jsonReader{data: []byte(body)}).Is(ErrUnique) != isUnique {
			t.Errorf("%s is wrongly compared with ErrUnique", body)
		}
	}
}
