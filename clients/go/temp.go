// TEMP objects are lost with their stream. The connection's next statement then fails, but a program
// may ignore that error. Its later writes would run without a TEMP trigger, or reach a main table that
// a TEMP table used to hide. Such statements are refused until the program creates the object again,
// or drops it. The rules are those of src/client/stream/temp_objects.cc.

package lockstep

import (
	"slices"
	"strings"
)

// tempObject has its names in lower case.
type tempObject struct {
	kind, name string // The kind is "table", "view" or "trigger".
	generation int
	isOfHook   bool // A connector created it, and so a new connection would have it again.

	// These two describe a trigger.
	table         string
	isOnTempTable bool
}

type tempSavepoint struct {
	name    string
	objects []tempObject
}

// tempObjects replaces its slices of objects, and never changes them.
type tempObjects struct {
	committed   []tempObject
	current     []tempObject // With the changes of the open transaction.
	savepoints  []tempSavepoint
	generation  int      // Objects of an earlier one are lost.
	unreported  []string // The program has not been told of their loss yet.
	hasAttached bool
}

func (t *tempObjects) isLost(object tempObject) bool { return object.generation < t.generation }
func (t *tempObjects) hasLost() bool                 { return slices.ContainsFunc(t.current, t.isLost) }

func (t *tempObjects) hasLostOfHook() bool {
	return slices.ContainsFunc(t.current, func(each tempObject) bool { return each.isOfHook && t.isLost(each) })
}

// mayExist reports that the stream may have a TEMP object or an attached database.
func (t *tempObjects) mayExist() bool {
	return t.hasAttached || slices.ContainsFunc(t.current, func(each tempObject) bool { return !t.isLost(each) })
}

// find returns a zero object if there is none. Tables and views share their names, and triggers have their own.
func (t *tempObjects) find(wanted objectName) (tempObject, bool) {
	if wanted.kind != "" && (wanted.schema == "" || wanted.schema == "temp") {
		for _, each := range t.current {
			if each.name == wanted.name && (each.kind == "trigger") == (wanted.kind == "trigger") {
				return each, true
			}
		}
	}
	return tempObject{}, false
}

// guard returns the refusal of a statement that would miss a lost object. It turns the DROP of such an
// object into one that cannot reach the main database.
func (t *tempObjects) guard(s *statement, isInMain func(name string) (bool, error)) error {
	if (s.verb != verbRead && s.verb != verbWrite) || s.setting.name != "" {
		return nil
	}
	words := wordsOf(s.sql)
	if words[0] == "rollback" {
		return nil
	}
	target := targetOf(words)
	named, isNamed := t.find(target)
	if isNamed && t.isLost(named) && words[0] == "drop" && named.kind == target.kind {
		s.sql = "DROP " + named.kind + ` IF EXISTS temp."` + strings.ReplaceAll(named.name, `"`, `""`) + `"`
		return nil
	}
	for _, each := range t.current {
		switch {
		case !t.isLost(each):
		case each.kind == "trigger":
			if t.mayFire(each, s, words) {
				return each.refusal("which it could have fired")
			}
		case (each != named || words[0] != "create") && hasUnqualifiedName(s.sql, each.name):
			if isHidden, err := isInMain(each.name); err != nil {
				return err
			} else if isHidden {
				return each.refusal("and the main database has a table of that name")
			}
		}
	}
	return nil
}

func (o tempObject) refusal(danger string) *Error {
	return newError(codeInvalid, "the statement did not run, because the connection has lost its TEMP %s %q, %s; "+
		"create the %[1]s again, drop it, or open a new connection", o.kind, o.name, danger)
}

// A change can reach any main table through triggers and foreign keys, and so can DROP TABLE. But a
// program may fill a new TEMP table before it creates its triggers again.
func (t *tempObjects) mayFire(trigger tempObject, s *statement, words []string) bool {
	if !s.countsRows {
		target := targetOf(words)
		_, isTemp := t.find(target)
		return words[0] == "drop" && target.kind == "table" && !isTemp && !trigger.isOnTempTable
	}
	if trigger.isOnTempTable {
		return slices.Contains(words, trigger.table)
	}
	filled, isTemp := t.find(tableAfter(words, "into"))
	return !isTemp || t.isLost(filled) ||
		slices.ContainsFunc(t.current, func(each tempObject) bool { return each.table == filled.name && !t.isLost(each) })
}

// note takes a statement that has succeeded.
func (t *tempObjects) note(done *statement) {
	if !done.mayChangeObjects {
		return
	}
	words := wordsOf(done.sql)
	switch target, last := targetOf(words), words[len(words)-1]; {
	case words[0] == "attach":
		t.hasAttached = true
	case done.verb == verbSavepoint:
		t.savepoints = append(t.savepoints, tempSavepoint{last, t.current})
	case done.verb == verbRelease, words[0] == "rollback" && done.verb != verbRollback:
		t.endSavepoint(last, done.verb != verbRelease)
	case target.kind == "":
	case words[0] == "create":
		t.noteCreation(target, words)
	case words[0] == "drop":
		t.noteChange(target, func(*tempObject, bool) bool { return false })
	case slices.Equal(words[target.end:max(target.end, len(words)-1)], []string{"rename", "to"}):
		t.noteChange(target, func(each *tempObject, isTrigger bool) bool {
			if isTrigger {
				each.table = last
			} else {
				each.name = last
			}
			return true
		})
	}
}

func (t *tempObjects) endSavepoint(name string, rollsBack bool) {
	for level, each := range slices.Backward(t.savepoints) {
		if each.name != name {
			continue
		}
		if t.savepoints = t.savepoints[:level]; rollsBack {
			t.savepoints, t.current = append(t.savepoints, each), each.objects
		}
		return
	}
}

func (t *tempObjects) noteCreation(target objectName, words []string) {
	made := tempObject{kind: target.kind, name: target.name, generation: t.generation}
	if target.kind == "trigger" {
		table := tableAfter(words[target.end:], "on")
		made.table = table.name
		_, made.isOnTempTable = t.find(table)
	}
	// A trigger on a TEMP table is temporary even without that word.
	if earlier, exists := t.find(target); (target.schema == "temp" || made.isOnTempTable) && (!exists || t.isLost(earlier)) {
		made.isOfHook = isInConnector()
		t.current = append(slices.DeleteFunc(slices.Clone(t.current), func(each tempObject) bool { return each == earlier }), made)
	}
}

// noteChange calls `keeps` for the target, if that is a TEMP object, and for the TEMP triggers on it.
func (t *tempObjects) noteChange(target objectName, keeps func(each *tempObject, isTrigger bool) bool) {
	named, isTemp := t.find(target)
	var changed []tempObject
	for _, each := range t.current {
		isTrigger := each.kind == "trigger" && target.kind != "trigger" && each.table == target.name && each.isOnTempTable == isTemp
		if isTarget := each == named && each.kind == target.kind; !(isTrigger || isTarget) || keeps(&each, isTrigger) {
			changed = append(changed, each)
		}
	}
	t.current = changed
}

func (t *tempObjects) commit()   { t.committed, t.savepoints = t.current, nil }
func (t *tempObjects) rollBack() { t.current, t.savepoints = t.committed, nil }

// keepBoth follows a commit whose outcome is unknown. The objects from before and after it may have existed.
func (t *tempObjects) keepBoth() {
	for _, each := range t.committed {
		if _, exists := t.find(objectName{kind: each.kind, name: each.name}); !exists {
			t.current = append(slices.Clip(t.current), each)
		}
	}
	t.commit()
}

func (t *tempObjects) lose() {
	for _, each := range t.committed {
		if !t.isLost(each) {
			t.unreported = append(t.unreported, each.name)
		}
	}
	t.generation++
	t.hasAttached = false
}

// report returns the error for the lost objects once.
func (t *tempObjects) report() *Error {
	if len(t.unreported) == 0 {
		return nil
	}
	failure := newError(codeInvalid, "the connection lost its TEMP objects (%s) in a failure, so the statement was not run; "+
		"create them again", strings.Join(t.unreported, ", "))
	failure.isUnsent, t.unreported = true, nil
	return failure
}
