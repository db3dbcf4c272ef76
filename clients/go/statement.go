// Splits SQL text into statements, classifies them, and assigns the arguments to their parameters.

package lockstep

import (
	"database/sql/driver"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"lockstep/internal/sqltext"
)

const parametersMax = 32766

type verb int

const (
	verbWrite verb = iota // Anything that is not known to be one of the others.
	verbRead
	verbBegin
	verbSavepoint
	verbCommit
	verbRelease
	verbRollback // Not ROLLBACK TO.
)

func (v verb) mayOpen() bool { return v == verbBegin || v == verbSavepoint }
func (v verb) mayEnd() bool  { return v == verbCommit || v == verbRelease || v == verbRollback }

type statement struct {
	sql          string
	verb         verb
	parameters   []string // By position: the name with its prefix, or "".
	setting      setting  // What the statement sets, if anything.
	mayAddTemp   bool     // It may create a TEMP object or attach a database.
	isExclusive  bool     // It is BEGIN EXCLUSIVE.
	isDeferred   bool     // It is a BEGIN that takes no lock and allows writes.
	countsRows   bool     // It is an INSERT, UPDATE or DELETE, and so sets the count of changed rows.
	inserts      bool     // It is an INSERT, and so may set last_insert_rowid().
	usesCounters counters // Those that it calls before it has changed a row.
	args         []driver.NamedValue

	mayChangeObjects bool // It is DDL, ATTACH, or about a savepoint.
}

func splitStatements(text string) (statements []statement, err error) {
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		return nil, newError(codeInvalid, "the SQL text has a zero byte or is not valid UTF-8; "+
			"convert a UTF-16 file to UTF-8, and pass binary data as a []byte argument")
	}
	scanner := sqltext.Scanner{Text: text}
	for first := scanner.Next(); first.Kind != sqltext.End; first = scanner.Next() {
		if !first.Is(";") {
			statements = append(statements, scanStatement(&scanner, first))
		}
	}
	return statements, nil
}

// scanStatement reads up to the semicolon. That of a trigger is the one after "; END".
func scanStatement(scanner *sqltext.Scanner, first sqltext.Token) (s statement) {
	var head [10]sqltext.Token
	var previous, beforePrevious sqltext.Token
	isWith, isCreate := first.Is("with"), first.Is("create")
	s.verb, s.mayAddTemp = verbOf(first), first.Is("attach")
	s.countsRows = first.Is("insert", "update", "delete", "replace")
	s.inserts = first.Is("insert", "replace")
	// A trigger, a view or a default value calls its functions later, and RETURNING after the change.
	callsLater := isCreate || first.Is("explain")
	for count, token := 0, first; token.Kind != sqltext.End; count, token = count+1, scanner.Next() {
		if token.Text == ";" && (!isTrigger(head[:]) || (previous.Is("end") && beforePrevious.Is(";"))) {
			break
		}
		if count < len(head) {
			head[count] = token
		}
		switch {
		case token.Kind == sqltext.Parameter:
			s.addParameter(token.Text)
		case isWith && token.Is("into", "update", "delete"):
			s.verb, s.countsRows, s.inserts = verbWrite, true, s.inserts || token.Is("into")
		case s.verb == verbRollback && token.Is("to"):
			s.verb = verbWrite
		case isCreate && (token.Is("temporary") || sqltext.SameName(token.Name(), "temp")):
			s.mayAddTemp = true
		case isCreate && token.Is("select") && (head[1].Is("table") || head[2].Is("table")):
			callsLater = false
		case token.Text == ")" && previous.Text == "(" && !callsLater:
			s.usesCounters |= counterNamed(beforePrevious)
		case s.countsRows && token.Is("returning"):
			callsLater = true
		}
		beforePrevious, previous = previous, token
	}
	s.sql = scanner.Text[first.Start:previous.End()]
	s.isExclusive = s.verb == verbBegin && head[1].Is("exclusive")
	s.isDeferred = s.verb == verbBegin && !slices.ContainsFunc(head[1:], func(token sqltext.Token) bool {
		return token.Text != "" && !token.Is("deferred", "transaction")
	})
	if first.Is("pragma") {
		s.classifyPragma(head[:])
	}
	s.mayChangeObjects = first.Is("create", "drop", "alter", "attach", "savepoint", "release", "rollback")
	return s
}

func verbOf(first sqltext.Token) verb {
	switch {
	case first.Is("select", "with", "values", "explain"):
		return verbRead
	case first.Is("begin"):
		return verbBegin
	case first.Is("savepoint"):
		return verbSavepoint
	case first.Is("commit", "end"):
		return verbCommit
	case first.Is("release"):
		return verbRelease
	case first.Is("rollback"):
		return verbRollback
	}
	return verbWrite
}

func isTrigger(head []sqltext.Token) bool {
	for _, token := range head {
		if !token.Is("explain", "query", "plan", "create", "temp", "temporary") {
			return token.Is("trigger")
		}
	}
	return false
}

// addParameter numbers the parameters as SQLite does.
func (s *statement) addParameter(text string) {
	switch {
	case text == "?":
		s.parameters = append(s.parameters, "")
	case text[0] == '?':
		number, _ := strconv.Atoi(text[1:])
		for len(s.parameters) < min(number, parametersMax) {
			s.parameters = append(s.parameters, "")
		}
	case !slices.Contains(s.parameters, text):
		s.parameters = append(s.parameters, text)
	}
}

// bind gives each parameter the argument with its name, or else the next argument without a name.
func bind(statements []statement, args []driver.NamedValue) error {
	positional, named := args, map[string]driver.NamedValue(nil)
	for _, arg := range args {
		if err := checkValue(arg); err != nil {
			return err
		}
		if arg.Name != "" && named == nil {
			named = map[string]driver.NamedValue{}
			positional = slices.DeleteFunc(slices.Clone(args), func(each driver.NamedValue) bool { return each.Name != "" })
		}
		if arg.Name != "" {
			named[arg.Name] = arg
		}
	}
	if err := checkDollarOrder(statements); err != nil {
		return err
	}
	for i := range statements {
		s := &statements[i]
		if count := len(s.parameters); named == nil && count <= len(positional) {
			s.args, positional = positional[:count], positional[count:]
			continue
		}
		s.args = make([]driver.NamedValue, len(s.parameters))
		for position, name := range s.parameters {
			if arg, ok := named[strings.TrimLeft(name, ":@$")]; ok {
				s.args[position] = arg
			} else if len(positional) > 0 {
				s.args[position], positional = positional[0], positional[1:]
			} else {
				return newError("SQLITE_RANGE", "no argument was given for parameter %s of statement %d",
					strings.TrimSpace(strconv.Itoa(position+1)+" "+name), i+1)
			}
		}
	}
	if len(positional) > 0 {
		return newError("SQLITE_RANGE", "the SQL text has no parameter for argument %d of %d", positional[0].Ordinal, len(args))
	}
	return nil
}

// checkDollarOrder refuses $2 before $1. To SQLite and mattn/go-sqlite3 these are names, so $2 would
// take the first argument, while modernc.org/sqlite and PostgreSQL give it the second. A later
// statement of the text may start again with a number that has been used.
func checkDollarOrder(statements []statement) error {
	var used map[int]bool
	highest := 0
	for i := range statements {
		previous := 0
		for _, name := range statements[i].parameters {
			if !strings.HasPrefix(name, "$") {
				continue
			}
			number, err := strconv.Atoi(name[1:])
			if err != nil {
				continue
			}
			if number < previous || (number < highest && !used[number]) {
				return newError(codeInvalid, "the parameter $%d comes before $%d, and SQLite's drivers disagree on which "+
					"arguments they then take; write ?%[1]d and ?%[2]d instead", highest, number)
			}
			if len(statements) > 1 {
				if used == nil {
					used = map[int]bool{}
				}
				used[number] = true
			}
			previous, highest = number, max(highest, number)
		}
	}
	return nil
}

// explainRefusal adds the likely cause if a node has refused a request with text that is not UTF-8.
func explainRefusal(err error, statements []statement) error {
	failure, ok := err.(*Error)
	if !ok || failure.Code != codeInvalid {
		return err
	}
	for i := range statements {
		for _, arg := range statements[i].args {
			if text, ok := arg.Value.(string); ok && !utf8.ValidString(text) {
				return newError(codeInvalid, "argument %d is a string that is not valid UTF-8, which a node of release 0.3.0 refuses; "+
					"upgrade the cluster, or pass it as []byte: %v", arg.Ordinal, err)
			}
		}
	}
	return err
}

func checkValue(arg driver.NamedValue) error {
	switch value := arg.Value.(type) {
	case nil, int64, float64, bool, string, []byte, time.Time:
	default:
		return newError(codeInvalid, "argument %d has the type %T, which the driver cannot store", arg.Ordinal, value)
	}
	return nil
}
