// Tells from its message why a stream or transaction ended, if X-Lockstep-Reason is missing, as it
// always is with release 0.4.0. The reason decides only whether the driver tries again. Whether a
// write has happened follows from the error's code alone.

package lockstep

import "strings"

// The first row that matches decides. tests/e2e/clients/outcome_texts_test compares the clients.
var oldReasons = []struct{ part, reason string }{
	{"by an operator", "operator"},
	{"was idle for", "idle"},
	{"disk is full", "limit"},
	{"execute timeout", "limit"},
	{"out of memory", "limit"},
}

// reasonInMessage returns a value of X-Lockstep-Reason, or "" for a message that is not listed.
func reasonInMessage(message string) string {
	for _, row := range oldReasons {
		if strings.Contains(message, row.part) {
			return row.reason
		}
	}
	return ""
}
