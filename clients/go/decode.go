// Reads the JSON of Hrana responses.

package lockstep

import (
	"bytes"
	"database/sql/driver"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/maphash"
	"strconv"
)

// reply is the response to the requests that appendRequests writes.
type reply struct {
	baton        string
	succeeded    int    // The number of statements that succeeded.
	err          *Error // Of the statement after those.
	isAutocommit bool
	isStored     bool   // It is the response to an earlier attempt with the same key.
	isReplayed   bool   // The node has said so, which release 0.4.0 does not.
	digest       uint64 // Of the statements' results, if they leave a transaction open.
	// Whether a statement of the request, or of the open transaction, ran on the writer. Release 0.3.0 does not tell.
	usedWriter, tellsWriter bool

	// These are for a claim. The stamps are by the position of their statement.
	ticket string
	stamps map[int]string

	last       table // The result of the last statement that succeeded.
	changes    int64 // The rows that the last INSERT, UPDATE or DELETE changed. 0 if it failed.
	hasChanges bool
	allChanges int64 // The rows that all statements changed.
	rowid      int64 // The last one that any statement reported.
	hasRowid   bool
}

type table struct {
	names, types []string
	parts        *spool         // The rows before those in `cells`, if there are many. The table's user closes it.
	cells        []driver.Value // Row after row.
}

type replyReader struct {
	jsonReader
	reply
	statements    []statement
	hasAutocommit bool
	// The positions of the statements' outcome in the body, and of the last rows within that.
	outcome, rows span
}

type span struct{ start, end int }

// decodeReply takes over the parts, which may be nil. They are void unless all statements succeeded.
func decodeReply(body []byte, parts *spool, statements []statement) (reply, error) {
	r := replyReader{data: body, statements: statements}
	for key := range r.members {
		switch string(key) {
		case "baton":
			if !r.null() {
				r.baton = string(r.text())
			}
		case "ticket":
			r.ticket = string(r.text())
		case "stamps":
			r.stamps = map[int]string{}
			for key := range r.members {
				position := int(r.integer(key))
				r.stamps[position] = string(r.text())
			}
		case "results":
			for range r.elements {
				start := r.at
				if r.readOutcome(); r.outcome.end == 0 {
					r.outcome = span{start, r.at}
				}
			}
		default:
			r.skip()
		}
	}
	isComplete := r.hasAutocommit && r.succeeded <= len(statements) && (r.succeeded == len(statements)) == (r.reply.err == nil)
	// Without a baton, the rest of a transaction would go to a new stream and commit by itself.
	if r.peek(); r.at != len(body) || !isComplete || (r.baton == "" && !r.isAutocommit) {
		r.fail()
	}
	if r.reply.err != nil && r.reply.err.Is(ErrConstraint) {
		r.noteChanges(0)
	}
	if r.last.parts = parts; r.reply.err != nil || r.jsonReader.err != nil {
		r.last.parts = nil
		parts.close()
	}
	if !r.isAutocommit && r.jsonReader.err == nil {
		r.digest = r.hashOutcome()
	}
	return r.reply, r.jsonReader.err
}

// hashOutcome gives the same result whether or not the last rows came in parts.
func (r *replyReader) hashOutcome() uint64 {
	var digest *maphash.Hash
	if r.last.parts != nil {
		digest = &r.last.parts.digest
	} else {
		digest = new(maphash.Hash)
		digest.SetSeed(digestSeed)
	}
	rest := r.outcome
	if rest.start < r.rows.start && r.rows.end < rest.end {
		hashRows(digest, r.data[r.rows.start:r.rows.end])
		digest.Write(r.data[rest.start:r.rows.start])
		rest.start = r.rows.end
	}
	digest.Write(r.data[rest.start:rest.end])
	return digest.Sum64()
}

// hashRows adds the elements of a JSON array, each followed by a comma.
func hashRows(digest *maphash.Hash, array []byte) {
	if len(array) > len("[]") {
		digest.Write(array[1 : len(array)-1])
		digest.WriteByte(',')
	}
}

// decodePart appends the cells of a part whose rows have this many columns.
func decodePart(cells []driver.Value, part []byte, columns int) ([]driver.Value, error) {
	r := replyReader{data: part}
	cells = r.readRows(cells)
	if r.peek(); r.at != len(part) || columns == 0 || len(cells)%columns != 0 {
		r.fail()
	}
	return cells, r.jsonReader.err
}

func (r *replyReader) readRows(cells []driver.Value) []driver.Value {
	r.peek()
	r.rows.start = r.at
	for range r.elements {
		for range r.elements {
			cells = append(cells, r.readValue())
		}
	}
	r.rows.end = r.at
	return cells
}

// noteChanges takes the count of the statement after those that have succeeded.
func (r *replyReader) noteChanges(count int64) {
	if r.succeeded < len(r.statements) && r.statements[r.succeeded].countsRows {
		r.changes, r.hasChanges = count, true
	}
}

func (r *replyReader) readOutcome() {
	for key := range r.members {
		switch string(key) {
		case "response":
			r.readResponse()
		case "error":
			r.readFailure()
		default:
			r.skip()
		}
	}
}

func (r *replyReader) readResponse() {
	for key := range r.members {
		switch string(key) {
		case "result":
			r.readResult(true)
		case "is_autocommit":
			r.isAutocommit, r.hasAutocommit = string(r.literal()) == "true", true
		case "used_writer":
			r.usedWriter, r.tellsWriter = string(r.literal()) != "false", true
		default:
			r.skip()
		}
	}
}

func (r *replyReader) readFailure() {
	if failure := readError(&r.jsonReader); r.reply.err == nil {
		r.reply.err = failure
	}
}

// readResult reads the result of a statement, or that of a batch.
func (r *replyReader) readResult(mayBeBatch bool) {
	var result table
	var changes int64
	for key := range r.members {
		switch name := string(key); {
		case name == "cols":
			r.readColumns(&result)
		case name == "rows":
			result.cells = r.readRows(result.cells)
		case name == "affected_row_count":
			changes = r.integer(r.literal())
		case name == "last_insert_rowid":
			if !r.null() {
				r.rowid, r.hasRowid = r.integer(r.text()), true
			}
		case name == "step_results" && mayBeBatch:
			r.readSteps(false)
			changes = -1
		case name == "step_errors" && mayBeBatch:
			r.readSteps(true)
		default:
			r.skip()
		}
	}
	if changes < 0 {
		return
	}
	if len(result.cells) > 0 && (len(result.names) == 0 || len(result.cells)%len(result.names) != 0) {
		r.fail()
	}
	r.noteChanges(changes)
	r.succeeded++
	r.last, r.allChanges = result, r.allChanges+changes
}

func (r *replyReader) readSteps(areErrors bool) {
	for range r.elements {
		switch {
		case r.null():
		case areErrors:
			r.readFailure()
		default:
			r.readResult(false)
		}
	}
}

func (r *replyReader) readColumns(result *table) {
	for range r.elements {
		var name, declared string
		for key := range r.members {
			switch {
			case r.null():
			case string(key) == "name":
				name = string(r.text())
			case string(key) == "decltype":
				declared = string(r.text())
			default:
				r.skip()
			}
		}
		result.names, result.types = append(result.names, name), append(result.types, declared)
	}
}

func (r *replyReader) integer(digits []byte) int64 {
	value, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil {
		r.fail()
	}
	return value
}

func (r *replyReader) readValue() driver.Value {
	var kind, content, encoded []byte
	for key := range r.members {
		switch string(key) {
		case "type":
			kind = r.text()
		case "value":
			content = r.scalar()
		case "base64":
			encoded = r.scalar()
		default:
			r.skip()
		}
	}
	switch string(kind) {
	case "null":
		return nil
	case "integer":
		return r.integer(content)
	case "text":
		if encoded != nil { // The text is not valid UTF-8.
			content = r.decodeBase64(encoded)
		}
		return string(content)
	case "float": // Infinity is written as a number that is out of range.
		if value, err := strconv.ParseFloat(string(content), 64); err == nil || errors.Is(err, strconv.ErrRange) {
			return value
		}
	case "blob":
		return r.decodeBase64(encoded)
	}
	r.fail()
	return nil
}

func (r *replyReader) decodeBase64(encoded []byte) []byte {
	value, err := base64.RawStdEncoding.AppendDecode([]byte{}, bytes.TrimRight(encoded, "="))
	if err != nil {
		r.fail()
	}
	return value
}

// isFailure reports that a body is the error of a whole request. After parts, its status is 200.
func isFailure(body []byte) bool { return readError(&jsonReader{data: body}).Code != "" }

func readError(r *jsonReader) *Error {
	failure := new(Error)
	for key := range r.members {
		switch {
		case r.null():
		case string(key) == "message":
			failure.Message = string(r.text())
		case string(key) == "code":
			failure.Code = string(r.text())
		case string(key) == "extended_code":
			failure.extendedCode, _ = strconv.ParseInt(string(r.literal()), 10, 64) // It is 0 if it is no number.
		default:
			r.skip()
		}
	}
	return failure
}

// decodeFailure reads a response whose status is not 200. One without a code comes from a proxy or
// from a release without Hrana.
func decodeFailure(address string, status int, body []byte) *Error {
	r := jsonReader{data: body}
	if failure := readError(&r); r.err == nil && failure.Code != "" {
		if status == 401 { // The server's advice is for those who write the HTTP headers themselves.
			failure.Message = fmt.Sprintf("%s refused the user or password of the data source name, or that user lacks "+
				"the query permission (%s)", address, failure.Code)
		}
		return failure
	}
	code := codeUnknown
	switch status {
	case 401, 403:
		code = codeNoAccess
	case 413:
		code = codeTooLarge
	case 301, 302, 307, 308, 400, 404, 405:
		code = codeInvalid
	}
	shown, _, _ := bytes.Cut(body, []byte(`"stamp`)) // A stamp has a seed of random().
	return newError(code, "%s responded with status %d: %.200q", address, status, bytes.TrimSpace(shown))
}
