// Package simtest connects go test to lockstep-sim test. The simulator then pauses its faults
// during a test's setup and cleanup, and names the test that failed. Outside the simulator, the
// functions only call their arguments.
package simtest

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"testing"
	"time"
)

const variable = "LOCKSTEP_SIM_CONTROL"

var client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}

// Start calls setup without faults, and the rest of the test then runs with them. The functions
// that setup passes to t.Cleanup run without faults too; deferred calls do not. setup may be nil.
// A parallel test calls t.Parallel first. While any test is in its setup or cleanup, no test has
// faults.
func Start(t testing.TB, setup func()) {
	t.Helper()
	control := os.Getenv(variable)
	report := func(phase string) {
		t.Helper()
		if err := post(control, "/test?"+url.Values{"name": {t.Name()}, "phase": {phase}}.Encode()); err != nil {
			t.Fatal(err)
		}
	}
	report("setup")
	t.Cleanup(func() {
		if t.Failed() || isPanicking() {
			report("failed")
		} else {
			report("passed")
		}
	})
	if setup != nil {
		setup()
	}
	t.Cleanup(func() { report("teardown") })
	report("run")
}

// WithoutFaults calls work without faults, and returns its error. It is for setup that belongs to
// no test, such as a migration in TestMain. Its calls must not overlap.
func WithoutFaults(work func() error) (err error) {
	control := os.Getenv(variable)
	if err := post(control, "/pause-faults"); err != nil {
		return err
	}
	defer func() {
		if resumed := post(control, "/resume-faults"); err == nil {
			err = resumed
		}
	}()
	return work()
}

// The testing package runs the cleanups of a test that panics before it marks the test as failed.
func isPanicking() bool {
	return bytes.Contains(debug.Stack(), []byte("\npanic("))
}

// post does nothing if control is empty.
func post(control, target string) error {
	if control == "" {
		return nil
	}
	response, err := client.Post(control+target, "", nil)
	if err != nil {
		return fmt.Errorf("simtest: no simulator responds at %s=%s; unset the variable if the simulator has ended: %w", variable, control, err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	body, _ := io.ReadAll(io.LimitReader(response.Body, 200))
	return fmt.Errorf("simtest: %s=%s responded to %s with status %d and %q; it must be lockstep-sim 0.4.0 or later", variable, control, target, response.StatusCode, body)
}
