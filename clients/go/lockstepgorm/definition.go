// Takes a CREATE TABLE statement apart, so that one column or constraint can change while the text
// of all others stays as it is.

package lockstepgorm

import (
	"fmt"
	"slices"
	"strings"

	"gorm.io/gorm"

	"lockstep/internal/sqltext"
)

// constraint is a constraint of a table or of a column. DEFAULT, COLLATE and AS count as such.
type constraint struct {
	name string // Empty without CONSTRAINT.
	kind string // Its first keyword after the name, in lower case.
	text string
}

type column struct {
	name        string
	nameText    string // With its quotes.
	declared    string // The type.
	constraints []constraint
}

type definition struct {
	name        string
	columns     []column
	constraints []constraint
	options     string // The text after the last parenthesis.
}

// findDefinition returns nil if there is no such ordinary table.
func findDefinition(db *gorm.DB, table string) (*definition, error) {
	rows, err := query(db, "SELECT name, sql "+userTables+" AND name = ? COLLATE NOCASE", table)
	if len(rows) == 0 {
		return nil, err
	}
	return parseDefinition(rows[0][0], rows[0][1]), err
}

func readDefinition(db *gorm.DB, table string) (*definition, error) {
	d, err := findDefinition(db, table)
	if d == nil && err == nil {
		err = fmt.Errorf("cannot change %q: there is no such table, or it is a view or a virtual table", table)
	}
	return d, err
}

// grouped returns the tokens of a text, with each parenthesized group as one token.
func grouped(text string) (tokens []sqltext.Token) {
	depth := 0
	for _, token := range sqltext.Tokens(text) {
		if depth == 0 {
			tokens = append(tokens, token)
		} else {
			group := &tokens[len(tokens)-1]
			group.Text = text[group.Start:token.End()]
		}
		if token.Is("(") {
			depth++
		} else if token.Is(")") {
			depth--
		}
	}
	return tokens
}

func isGroup(token sqltext.Token) bool { return token.Text[0] == '(' }

func span(text string, tokens []sqltext.Token) string {
	if len(tokens) == 0 {
		return ""
	}
	return text[tokens[0].Start:tokens[len(tokens)-1].End()]
}

// parseDefinition takes a statement that SQLite has stored. It returns nil for a virtual table.
func parseDefinition(name, text string) *definition {
	outer := grouped(text)
	at := slices.IndexFunc(outer, isGroup)
	if at < 2 || !outer[1].Is("table") {
		return nil
	}
	d := &definition{name: name, options: span(text, outer[at+1:])}
	body := outer[at].Text[1 : len(outer[at].Text)-1]
	for rest := grouped(body); len(rest) > 0; {
		length := slices.IndexFunc(rest, func(token sqltext.Token) bool { return token.Is(",") })
		if length < 0 {
			length = len(rest)
		}
		item := rest[:length]
		rest = rest[min(length+1, len(rest)):]
		if item[0].Is("constraint", "primary", "unique", "check", "foreign") {
			_, constraints := splitConstraints(body, item, startsTableConstraint)
			d.constraints = append(d.constraints, constraints...)
		} else {
			d.columns = append(d.columns, parseColumn(span(body, item)))
		}
	}
	return d
}

func parseColumn(text string) column {
	tokens := grouped(text)
	c := column{name: tokens[0].Name(), nameText: tokens[0].Text}
	c.declared, c.constraints = splitConstraints(text, tokens[1:], startsColumnConstraint)
	return c
}

func startsTableConstraint(_, token, _ sqltext.Token) bool {
	return token.Is("constraint", "primary", "unique", "check", "foreign")
}

func startsColumnConstraint(previous, token, next sqltext.Token) bool {
	switch {
	case token.Is("not"):
		return next.Is("null")
	case token.Is("null"):
		return !previous.Is("not", "set", "default")
	case token.Is("default"):
		return !previous.Is("set")
	case token.Is("generated"):
		return next.Is("always")
	case token.Is("as"):
		return !previous.Is("always")
	}
	return token.Is("constraint", "primary", "unique", "check", "collate", "references")
}

// splitConstraints also returns the text before the first constraint.
func splitConstraints(text string, tokens []sqltext.Token, starts func(previous, token, next sqltext.Token) bool) (string, []constraint) {
	padded := slices.Concat([]sqltext.Token{{}, {}}, tokens, []sqltext.Token{{}})
	var constraints []constraint
	end := len(tokens)
	for i := end - 1; i >= 0; i-- {
		if padded[i].Is("constraint") || !starts(padded[i+1], tokens[i], padded[i+3]) {
			continue
		}
		found, keyword := constraint{text: span(text, tokens[i:end])}, tokens[i]
		if keyword.Is("constraint") && end-i > 2 {
			found.name, keyword = tokens[i+1].Name(), tokens[i+2]
		}
		if found.kind = strings.ToLower(keyword.Text); found.kind == "generated" {
			found.kind = "as"
		}
		constraints, end = append(constraints, found), i
	}
	slices.Reverse(constraints)
	return span(text, tokens[:end]), constraints
}

func (c *column) has(kind string) bool {
	return slices.ContainsFunc(c.constraints, func(each constraint) bool { return each.kind == kind })
}

func (d *definition) column(name string) *column {
	for i := range d.columns {
		if sqltext.SameName(d.columns[i].name, name) {
			return &d.columns[i]
		}
	}
	return nil
}

func (d *definition) clone() *definition {
	copied := *d
	copied.columns, copied.constraints = slices.Clone(d.columns), slices.Clone(d.constraints)
	for i := range copied.columns {
		copied.columns[i].constraints = slices.Clone(d.columns[i].constraints)
	}
	return &copied
}

// countConstraints counts the matching constraints of the table and of its columns.
func (d *definition) countConstraints(matches func(constraint) bool) int {
	all := slices.Clone(d.constraints)
	for _, c := range d.columns {
		all = append(all, c.constraints...)
	}
	return len(all) - len(slices.DeleteFunc(all, matches))
}

// removeConstraints removes the matching constraints of the table and of its columns, and reports
// whether there was one.
func (d *definition) removeConstraints(matches func(constraint) bool) bool {
	before := d.statement()
	d.constraints = slices.DeleteFunc(d.constraints, matches)
	for i := range d.columns {
		d.columns[i].constraints = slices.DeleteFunc(d.columns[i].constraints, matches)
	}
	return d.statement() != before
}

func named(name string) func(constraint) bool {
	return func(each constraint) bool { return each.name != "" && sqltext.SameName(each.name, name) }
}

// covers reports whether a key or a check involves this column of its own table.
func (c constraint) covers(column string) bool {
	tokens := grouped(c.text)
	at := slices.IndexFunc(tokens, isGroup)
	return at >= 0 && slices.Contains([]string{"primary", "unique", "check", "foreign"}, c.kind) &&
		mentions(tokens[at].Text, column)
}

// mentions reports whether an expression has this name, other than as a string or a function.
func mentions(expression, name string) bool {
	tokens := append(sqltext.Tokens(expression), sqltext.Token{})
	for i, token := range tokens[:len(tokens)-1] {
		if token.Text[0] != '\'' && sqltext.SameName(token.Name(), name) && !tokens[i+1].Is("(", ".") {
			return true
		}
	}
	return false
}

func (d *definition) statement() string {
	var items []string
	for _, c := range d.columns {
		text := strings.TrimSpace(c.nameText + " " + c.declared)
		for _, each := range c.constraints {
			text += " " + each.text
		}
		items = append(items, text)
	}
	for _, each := range d.constraints {
		items = append(items, each.text)
	}
	return strings.TrimSpace("CREATE TABLE " + quote(d.name) + " (" + strings.Join(items, ",") + ") " + d.options)
}
