// TEMP objects are lost with their stream. A statement for a TEMP table would then go to the main
// table of that name, and a TEMP trigger would not fire, so the connection's next statement fails.

package lockstep

import (
	"slices"
	"strings"

	"lockstep/internal/sqltext"
)

// tempObjects has names in lower case. Its slices are replaced and never changed.
type tempObjects struct {
	committed []string
	current   []string // With the changes of the open transaction.
	lost      []string // The program has not been told of these yet.
}

// classifyObject notes the TEMP object that a CREATE makes, or the one that a DROP may remove. head
// has the first tokens of the statement.
func (s *statement) classifyObject(head []sqltext.Token) {
	at := 1
	for at < len(head)-3 && head[at].Is("temp", "temporary", "virtual", "table", "view", "trigger", "if", "not", "exists") &&
		!head[at+1].Is(".") {
		at++
	}
	isTemp := head[0].Is("drop") || head[1].Is("temp", "temporary")
	if head[at+1].Is(".") {
		isTemp, at = sqltext.SameName(head[at].Name(), "temp"), at+2
	}
	if isTemp && !head[1].Is("index", "unique") {
		s.tempName, s.dropsTemp = strings.ToLower(head[at].Name()), head[0].Is("drop")
	}
}

func (t *tempObjects) note(done *statement) {
	if done.tempName == "" {
		return
	}
	t.current = slices.DeleteFunc(slices.Clone(t.current), func(name string) bool { return name == done.tempName })
	if !done.dropsTemp {
		t.current = append(t.current, done.tempName)
	}
}

func (t *tempObjects) lose() { *t = tempObjects{lost: slices.Concat(t.lost, t.committed)} }

// report returns the error for the lost objects once.
func (t *tempObjects) report() *Error {
	if len(t.lost) == 0 {
		return nil
	}
	failure := newError(codeInvalid, "the connection lost its TEMP objects (%s) in a failure, so the statement was not run; "+
		"create them again", strings.Join(t.lost, ", "))
	failure.isUnsent, t.lost = true, nil
	return failure
}
