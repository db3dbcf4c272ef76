// A small HTTP/1.1 client for one persistent connection. A request is one write and usually one
// read on the caller's goroutine, which takes a fraction of the CPU time of net/http.

package lockstep

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
)

const (
	headerLinesMax   = 256
	responseBytesMax = 1 << 30 // Of a response, or of one of its parts.
	keptBufferBytes  = 64 << 10
)

type httpConn struct {
	node    *node
	socket  *socket
	writer  io.Writer
	reader  *bufio.Reader
	out, in []byte

	nodeToken    string // Names the node at the other end, if its last response did.
	knownGivenUp *string
}

// call is the head of a request. Empty headers are left out.
type call struct{ target, key, clusterID, nodeToken, readLevel, position, options string }

func (n *node) dial(ctx context.Context) (*httpConn, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", n.address)
	if err != nil {
		return nil, err
	}
	h := &httpConn{node: n, socket: &socket{Conn: raw}}
	var transport net.Conn = h.socket
	if n.tls != nil {
		secure := tls.Client(h.socket, n.tls)
		if err := secure.HandshakeContext(ctx); err != nil {
			raw.Close()
			return nil, err
		}
		transport = secure
	}
	h.writer, h.reader = transport, bufio.NewReaderSize(transport, 8<<10)
	return h, nil
}

// response is the head of a response. Reading it yields the body.
type response struct {
	status int
	closes bool // The connection cannot be used again.

	clusterID, nodeToken string
	position             string
	isUnreachable        bool // Said of the node that a health check has named.
	isStreamLost         bool
	isReplayed           bool   // The body was stored with the request's key.
	reason               string // Why the server has ended the stream or its transaction.
	index                uint64 // A committed log index, or 0.
	isAlone              bool   // The node is the only member of its cluster, and not because of a recovery.
	hasVirtualClock      bool   // The node runs in lockstep-sim.

	// These are set by exchange. The body is valid until its next call, and follows the parts.
	body  []byte
	parts *spool

	reader    *bufio.Reader
	isChunked bool
	hasChunks bool  // A chunk has been read, and its line end is still to come.
	left      int64 // Bytes of the body or of the current chunk; -1 if the body ends with the connection.
}

// exchange sends a GET, or a POST if there are pieces of a body. The connection is closed after an
// error, and if the response's field `closes` is set.
func (h *httpConn) exchange(ctx context.Context, c call, pieces ...[]byte) (response, error) {
	stop := h.socket.watch(ctx)
	head, err := h.send(c, pieces...)
	if err == nil {
		h.nodeToken = head.nodeToken
		err = h.readBody(&head, len(pieces) > 0)
	}
	if head.closes = !stop() || err != nil || head.closes || h.reader.Buffered() > 0; head.closes {
		h.socket.abort()
	}
	if err != nil {
		return response{closes: true}, err
	}
	return head, nil
}

// readBody recognizes parts by their first byte, which no proxy changes.
func (h *httpConn) readBody(head *response, mayHaveParts bool) error {
	body := slices.Grow(h.in[:0], 512)
	count, err := head.Read(body[:1])
	switch body = body[:count]; {
	case err == io.EOF:
		return nil
	case err != nil:
	case mayHaveParts && head.status == 200 && string(body) == "[":
		rest := *head // Only this copy moves to the heap.
		head.parts, head.body, err = drainParts(io.MultiReader(bytes.NewReader(body), &rest))
	default:
		head.body, err = head.readAll(body)
		h.in = keepIfSmall(head.body)
	}
	return err
}

func appendHeader(out []byte, start, value string) []byte {
	if value == "" {
		return out
	}
	return append(append(out, start...), value...)
}

func keepIfSmall(buffer []byte) []byte {
	if cap(buffer) > keptBufferBytes {
		return nil
	}
	return buffer
}

func (h *httpConn) send(c call, pieces ...[]byte) (response, error) {
	method, length := "GET ", 0
	for _, piece := range pieces {
		method, length = "POST ", length+len(piece)
	}
	out := append(append(append(h.out[:0], method...), c.target...), h.node.headers...)
	out = appendHeader(out, "\r\nIdempotency-Key: ", c.key)
	out = appendHeader(out, "\r\nX-Lockstep-Cluster-Id: ", c.clusterID)
	out = appendHeader(out, "\r\nX-Lockstep-Node: ", c.nodeToken)
	out = appendHeader(out, "\r\nX-Lockstep-Read-Level: ", c.readLevel)
	out = appendHeader(out, "\r\nX-Lockstep-Position: ", c.position)
	out = appendHeader(out, "\r\nX-Lockstep-Options: ", c.options)
	if len(pieces) > 0 {
		out = append(out, "\r\nContent-Type: application/json\r\nContent-Length: "...)
		out = strconv.AppendInt(out, int64(length), 10)
	}
	out = append(out, "\r\n\r\n"...)
	for _, piece := range pieces {
		out = append(out, piece...)
	}
	h.out = keepIfSmall(out)
	_, writeErr := h.writer.Write(out)
	if errors.Is(writeErr, errSilent) {
		return response{}, writeErr
	}
	// A node that refuses a large body responds, and closes the connection, before it has read it.
	head, err := readHead(h.reader)
	head.closes = head.closes || writeErr != nil
	return head, err
}

func readLine(reader *bufio.Reader) ([]byte, error) {
	line, err := reader.ReadSlice('\n')
	if err == io.EOF {
		return nil, io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, err
	}
	line, ok := bytes.CutSuffix(line, []byte("\r\n"))
	if !ok {
		return nil, malformed(line)
	}
	return line, nil
}

func malformed(line []byte) error {
	return fmt.Errorf("the response is not valid HTTP/1.1 at %.60q", line)
}

func readHead(reader *bufio.Reader) (response, error) {
	head := response{reader: reader, left: -1}
	line, err := readLine(reader)
	if err != nil {
		return head, err
	}
	if len(line) < 12 || string(line[:7]) != "HTTP/1." || line[8] != ' ' {
		return head, malformed(line)
	}
	// The driver asks for no interim response.
	if head.status, err = strconv.Atoi(string(line[9:12])); err != nil || head.status < 200 {
		return head, malformed(line)
	}
	head.closes = line[7] != '1'
	for range headerLinesMax {
		if line, err = readLine(reader); err != nil {
			return head, err
		}
		if len(line) == 0 {
			head.closes = head.closes || head.left < 0
			return head, nil
		}
		if !head.addHeader(line) {
			return head, malformed(line)
		}
	}
	return head, fmt.Errorf("the response has more than %d headers", headerLinesMax)
}

func isToken(text []byte, token string) bool {
	return len(text) == len(token) && bytes.EqualFold(text, []byte(token))
}

// addHeader refuses a response that gives its length twice.
func (r *response) addHeader(line []byte) bool {
	name, value, ok := bytes.Cut(line, []byte(":"))
	value = bytes.TrimSpace(value)
	switch {
	case isToken(name, "Content-Length"):
		length, err := strconv.ParseUint(string(value), 10, 63)
		ok = ok && err == nil && r.left < 0
		r.left = int64(length)
	case isToken(name, "Transfer-Encoding"):
		ok = ok && isToken(value, "chunked") && r.left < 0
		r.isChunked, r.left = true, 0
	case isToken(name, "X-Lockstep-Clock"):
		r.hasVirtualClock = isToken(value, "virtual")
	case isToken(name, "Connection"):
		r.closes = r.closes || isToken(value, "close")
	case isToken(name, "X-Lockstep-Cluster-Id"):
		r.clusterID = string(value)
	case isToken(name, "X-Lockstep-Position"):
		r.position = string(value)
	case isToken(name, "X-Lockstep-Node"):
		r.nodeToken = string(value)
	case isToken(name, "X-Lockstep-Node-Reachable"):
		r.isUnreachable = isToken(value, "false")
	case isToken(name, "X-Lockstep-Alone"):
		r.isAlone = isToken(value, "true")
	case isToken(name, "X-Lockstep-Stream"):
		r.isStreamLost = isToken(value, "lost")
	case isToken(name, "X-Lockstep-Reason"):
		r.reason = string(value)
	case isToken(name, "X-Lockstep-Replayed"):
		r.isReplayed = isToken(value, "true")
	case isToken(name, "X-Lockstep-Index"):
		r.index, _ = strconv.ParseUint(string(value), 10, 64)
	}
	return ok
}

// Read returns io.EOF only at the end of a complete body.
func (r *response) Read(buffer []byte) (int, error) {
	if r.left < 0 {
		return r.reader.Read(buffer)
	}
	if r.left == 0 && r.isChunked {
		if err := r.nextChunk(); err != nil {
			return 0, err
		}
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	count, err := r.reader.Read(buffer[:min(int64(len(buffer)), r.left)])
	r.left -= int64(count)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return count, err
}

func (r *response) nextChunk() error {
	line, err := readLine(r.reader)
	if err == nil && r.hasChunks {
		if len(line) != 0 {
			return malformed(line)
		}
		line, err = readLine(r.reader)
	}
	if err != nil {
		return err
	}
	digits, _, _ := bytes.Cut(line, []byte(";"))
	size, err := strconv.ParseUint(string(digits), 16, 63)
	if err != nil {
		return malformed(line)
	}
	r.left, r.hasChunks, r.isChunked = int64(size), true, size > 0
	for size == 0 && err == nil && len(line) > 0 { // The trailer ends with an empty line.
		line, err = readLine(r.reader)
	}
	return err
}

func (r *response) readAll(buffer []byte) ([]byte, error) {
	for int64(len(buffer)) <= responseBytesMax-max(r.left, 0) {
		buffer = slices.Grow(buffer, int(max(r.left, 512)))
		count, err := r.Read(buffer[len(buffer):cap(buffer)])
		buffer = buffer[:len(buffer)+count]
		if err == io.EOF {
			return buffer, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("the response exceeds %d bytes", responseBytesMax)
}
