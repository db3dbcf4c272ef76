// Changes NOT NULL and named checks with the ALTER TABLE forms of SQLite 3.53, which copy no rows.
//
// This is only an attempt. If the leader's SQLite is older or refuses, the table is rebuilt, and so a
// change that must fail does so with the error of the rebuild.

package lockstepgorm

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"gorm.io/gorm"

	"lockstep"
)

// canAlterConstraints runs on the leader once the transaction has the writer. Its result is not the
// version itself, so that the driver can repeat the transaction on a leader with another version
// that also suffices.
const canAlterConstraints = "SELECT 1 WHERE CAST(substr(sqlite_version(), 3) AS INTEGER) >= 53"

// A check that reads the clock fails every write. A rebuild notices that; ALTER TABLE does not.
var dateFunction = regexp.MustCompile(`(?i)\b(date|time|datetime|julianday|unixepoch|strftime|timediff)\s*\(`)

var errNeedsRebuild = errors.New("the table cannot be changed in place")

// alteration is one change of a table, as equivalent statements to try in turn.
type alteration []string

// alterInPlace gives a table the definition wanted, or changes nothing and returns false. It must run
// in a transaction, unless this is a dry run.
func alterInPlace(db *gorm.DB, old, wanted *definition) (bool, error) {
	changes, isPossible := alterations(old, wanted)
	if !isPossible || len(changes) == 0 {
		return isPossible, nil
	}
	attempt := func() error {
		if isNewEnough, err := exists(db, canAlterConstraints); !isNewEnough {
			return cmp.Or(err, errNeedsRebuild)
		}
		for _, change := range changes {
			if err := executeFirstAccepted(db, change); err != nil {
				return err
			}
		}
		return nil
	}
	var err error
	if db.DryRun {
		err = attempt()
	} else {
		err = inSavepoint(db, attempt) // The savepoint takes the writer.
	}
	if err == errNeedsRebuild { // If the rollback has failed too, the error is a joined one.
		return false, nil
	}
	return err == nil, err
}

// executeFirstAccepted logs no refusal, because that is not an error of the migration.
func executeFirstAccepted(db *gorm.DB, change alteration) error {
	if db.DryRun {
		return execute(db, change[len(change)-1]) // The last one works with any valid rows.
	}
	for _, text := range change {
		start := time.Now()
		_, err := db.Statement.ConnPool.ExecContext(db.Statement.Context, text)
		failure, ok := errors.AsType[*lockstep.Error](err)
		if ok && (failure.Code == "SQLITE_ERROR" || failure.Code == "SQLITE_CONSTRAINT") {
			continue
		}
		db.Logger.Trace(db.Statement.Context, start, func() (string, int64) { return text, 0 }, err)
		return err
	}
	return errNeedsRebuild
}

// alterations returns the changes that turn one definition into the other, if ALTER TABLE has them all.
func alterations(old, wanted *definition) (changes []alteration, isPossible bool) {
	prefix := "ALTER TABLE " + quote(old.name)
	removed, added := difference(old.constraints, wanted.constraints)
	for i, before := range old.columns {
		after := wanted.columns[i]
		lost, gained := difference(withoutNullClauses(before.constraints), withoutNullClauses(after.constraints))
		if !strings.EqualFold(before.declared, after.declared) || len(gained) > 0 {
			return nil, false
		}
		removed = append(removed, lost...)
		if lost, gained = difference(notNullClauses(before), notNullClauses(after)); len(lost)+len(gained) == 0 {
			continue
		}
		// Both forms remove the column's first clause that begins with NOT, whichever that is.
		if len(notNullClauses(before)) > 1 || slices.ContainsFunc(before.constraints, isNotDeferrable) ||
			slices.ContainsFunc(notNullClauses(after), func(each constraint) bool { return each.text != "NOT NULL" }) {
			return nil, false
		}
		verb := " DROP NOT NULL"
		if after.has("not") {
			verb = " SET NOT NULL"
		}
		changes = append(changes, alteration{prefix + " ALTER COLUMN " + quote(before.name) + verb})
	}
	for _, each := range removed {
		// DROP CONSTRAINT removes the first one with the name.
		if each.kind != "check" || each.name == "" || old.countConstraints(named(each.name)) > 1 {
			return nil, false
		}
		changes = append(changes, alteration{prefix + " DROP CONSTRAINT " + quote(each.name)})
	}
	for _, each := range added {
		tokens := grouped(each.text)
		if len(tokens) != 4 || !tokens[2].Is("check") || dateFunction.MatchString(each.text) {
			return nil, false
		}
		// A check accepts a row for which its condition is NULL, but ALTER TABLE refuses such a row.
		acceptingNull := span(each.text, tokens[:3]) + " (coalesce(" + tokens[3].Text + ",1))"
		changes = append(changes, alteration{prefix + " ADD " + each.text, prefix + " ADD " + acceptingNull})
	}
	return changes, true
}

// difference compares constraints by their text, in any order.
func difference(before, after []constraint) (removed, added []constraint) {
	missing := func(these, from []constraint) []constraint {
		return slices.DeleteFunc(slices.Clone(these), func(each constraint) bool {
			return slices.ContainsFunc(from, func(other constraint) bool { return other.text == each.text })
		})
	}
	return missing(before, after), missing(after, before)
}

func withoutNullClauses(constraints []constraint) []constraint {
	return slices.DeleteFunc(slices.Clone(constraints), func(each constraint) bool { return each.kind == "not" || each.kind == "null" })
}

func notNullClauses(c column) []constraint {
	return slices.DeleteFunc(slices.Clone(c.constraints), func(each constraint) bool { return each.kind != "not" })
}

func isNotDeferrable(c constraint) bool {
	return mentions(c.text, "not") && mentions(c.text, "deferrable")
}
