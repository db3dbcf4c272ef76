// A TCP connection that tells a slow statement from a frozen node, and that a context can interrupt.

package lockstep

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"
)

// healthCheckAfter is the silence after which the node's health is checked, and checked again.
const healthCheckAfter = time.Second

var errSilent = errors.New("the node responds neither to the request nor to a health check")

// socket lies below TLS, which could not continue after a write has timed out. Its deadline is
// renewed only when it expires, so an ordinary request touches no timer.
type socket struct {
	net.Conn
	ctx         context.Context
	checkHealth func(context.Context) health // Called only if a deadline has been set.
}

func (s *socket) Read(buffer []byte) (int, error) {
	wait := silence{since: time.Now()}
	for {
		count, err := s.Conn.Read(buffer)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return count, err
		}
		if err := s.keepWaiting(&wait); err != nil {
			return 0, err
		}
	}
}

func (s *socket) Write(buffer []byte) (written int, err error) {
	wait := silence{since: time.Now()}
	for {
		count, err := s.Conn.Write(buffer[written:])
		written += count
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}
		if count > 0 {
			wait = silence{since: time.Now()}
		}
		if err := s.keepWaiting(&wait); err != nil {
			return written, err
		}
	}
}

type silence struct {
	since       time.Time
	lastResult  health
	failedCheck bool
}

func (s *socket) keepWaiting(wait *silence) error {
	if wait.failedCheck {
		return errSilent
	}
	left := healthCheckAfter - time.Since(wait.since)
	if left <= 0 {
		result := s.checkHealth(s.ctx)
		wait.failedCheck = result == notReached || (result == unheardOf && wait.lastResult == unheardOf)
		wait.lastResult = result
		wait.since, left = time.Now(), healthCheckAfter
	}
	if wait.failedCheck {
		left = 20 * time.Millisecond // The response may have arrived during the check.
	}
	return s.SetDeadline(time.Now().Add(left))
}

// watch aborts the connection if the context ends before stop is called. stop reports whether the
// connection is still usable.
func (s *socket) watch(ctx context.Context) (stop func() bool) {
	s.ctx = ctx
	if ctx.Done() == nil {
		return func() bool { return true }
	}
	return context.AfterFunc(ctx, s.abort)
}

// abort resets the connection. After an orderly close, the node would still run a short request.
func (s *socket) abort() {
	if tcp, ok := s.Conn.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	s.Close()
}

// networkError describes a request without a response.
func networkError(address string, err error, isUnsent bool) *Error {
	failure := &Error{Code: codeUnknown, Message: fmt.Sprintf("no response from %s: %v", address, err), cause: err}
	if isUnsent {
		failure.Code, failure.isUnsent = codeUnavailable, true
		failure.Message = fmt.Sprintf("cannot connect to %s: %v", address, err)
	}
	return failure
}
