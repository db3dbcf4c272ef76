// Reads the names of tables, views and triggers from a statement.

package lockstep

import (
	"slices"
	"strings"

	"lockstep/internal/sqltext"
)

// This many words reach the table of a trigger that lists all 2,000 columns after UPDATE OF.
const headWordsMax = 4100

// objectName is the object that a statement is about. Without one, its kind is empty.
type objectName struct {
	kind, schema, name string
	end                int // The index of the next word.
}

// bareName folds only ASCII letters, as SQLite does.
func bareName(token sqltext.Token) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, token.Name())
}

// wordsOf returns the first tokens other than semicolons, in lower case and without their quotes.
func wordsOf(sql string) (words []string) {
	scanner := sqltext.Scanner{Text: sql}
	for token := scanner.Next(); token.Kind != sqltext.End && len(words) < headWordsMax; token = scanner.Next() {
		if token.Text != ";" {
			words = append(words, bareName(token))
		}
	}
	return words
}

// nameAt reads [SCHEMA.]NAME.
func nameAt(words []string, at int, kind string) objectName {
	switch {
	case at+2 < len(words) && words[at+1] == ".":
		return objectName{kind, words[at], words[at+2], at + 3}
	case at < len(words):
		return objectName{kind, "", words[at], at + 1}
	}
	return objectName{}
}

func tableAfter(words []string, keyword string) objectName {
	if at := slices.Index(words, keyword); at >= 0 {
		return nameAt(words, at+1, "table")
	}
	return objectName{}
}

// targetOf returns the table, view or trigger of a CREATE, DROP or ALTER statement.
func targetOf(words []string) objectName {
	if len(words) < 3 || !slices.Contains([]string{"create", "drop", "alter"}, words[0]) {
		return objectName{}
	}
	at, isTemp := 1, words[1] == "temp" || words[1] == "temporary"
	if isTemp || words[1] == "virtual" {
		at++
	}
	kind := words[at]
	if kind != "table" && kind != "view" && kind != "trigger" {
		return objectName{}
	}
	if at+3 < len(words) && words[at+1] == "if" {
		if at += 2; words[at] == "not" {
			at++
		}
	}
	target := nameAt(words, at+1, kind)
	if isTemp {
		target.schema = "temp"
	}
	return target
}

// hasUnqualifiedName reports that the statement has the name other than in a string or after a dot.
func hasUnqualifiedName(sql, name string) bool {
	scanner := sqltext.Scanner{Text: sql}
	var previous sqltext.Token
	for token := scanner.Next(); token.Kind != sqltext.End; previous, token = token, scanner.Next() {
		// Where SQLite expects a table, it takes a string for a name.
		isName := token.Text[0] != '\'' || previous.Is("from", "into", "join", "update")
		if isName && previous.Text != "." && bareName(token) == name {
			return true
		}
	}
	return false
}
