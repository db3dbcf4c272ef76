// Package lockstepgorm is the GORM dialector for Lockstep.
//
//	db, err := gorm.Open(lockstepgorm.Open("db1:4001,db2:4001,db3:4001?foreign_keys=on"), &gorm.Config{})
//
// It creates the same tables as GORM's SQLite dialector, so it can continue a database that was
// made with that one. Every change of the schema is atomic, and keeps the rows, indexes and triggers.
package lockstepgorm

import (
	"database/sql"
	"errors"
	"strconv"
	"strings"

	"gorm.io/gorm"
	"gorm.io/gorm/callbacks"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
	"gorm.io/gorm/migrator"
	"gorm.io/gorm/schema"

	"lockstep"
	"lockstep/internal/sqltext"
)

// Dialector implements gorm.Dialector. Make one with [Open] or [New].
type Dialector struct {
	pool func() (gorm.ConnPool, error) // A function, so that printing the dialector shows no password.
}

// Open returns a dialector for a data source name of the driver. See [lockstep.ParseDSN].
func Open(dsn string) gorm.Dialector {
	return &Dialector{func() (gorm.ConnPool, error) { return sql.Open("lockstep", dsn) }}
}

// New returns a dialector for an existing pool of the driver, such as a *sql.DB.
func New(pool gorm.ConnPool) gorm.Dialector {
	return &Dialector{func() (gorm.ConnPool, error) { return pool, nil }}
}

// Name is "sqlite", because applications and libraries choose their SQL by it.
func (*Dialector) Name() string { return "sqlite" }

// Initialize opens the pool and registers SQLite's clauses and Lockstep's callbacks.
func (d *Dialector) Initialize(db *gorm.DB) error {
	pool, err := d.pool()
	if err != nil {
		return err
	}
	db.ConnPool = pool
	callbacks.RegisterDefaultCallbacks(db, &callbacks.Config{
		LastInsertIDReversed: true,
		CreateClauses:        strings.Split("INSERT,VALUES,ON CONFLICT,RETURNING", ","),
		UpdateClauses:        strings.Split("UPDATE,SET,FROM,WHERE,RETURNING", ","),
		DeleteClauses:        strings.Split("DELETE,FROM,WHERE,RETURNING", ","),
	})
	for name, build := range map[string]clause.ClauseBuilder{"INSERT": buildInsert, "LIMIT": buildLimit, "FOR": buildLock} {
		if db.ClauseBuilders[name] == nil {
			db.ClauseBuilders[name] = build
		}
	}
	create := db.Callback().Create()
	return errors.Join(
		create.Replace("gorm:create", trackInserts(create.Get("gorm:create"))),
		db.Callback().Query().Before("gorm:query").Register("lockstep:take_writer", takeWriter),
		db.Callback().Query().Before("gorm:preload").Register("lockstep:track_reads", trackReads),
		db.Callback().Row().Before("gorm:row").Register("lockstep:take_writer", takeWriter),
	)
}

// buildInsert names the table plainly, because a table expression with an alias is not valid here.
func buildInsert(c clause.Clause, out clause.Builder) {
	insert, isInsert := c.Expression.(clause.Insert)
	if statement, ok := out.(*gorm.Statement); ok && isInsert && insert.Table.Name == "" {
		insert.Table.Name = statement.Table
		c.Expression = insert
	}
	c.Build(out)
}

// buildLimit writes LIMIT -1 for an offset without a limit, as SQLite requires.
func buildLimit(c clause.Clause, out clause.Builder) {
	limit, ok := c.Expression.(clause.Limit)
	if !ok {
		c.Build(out)
		return
	}
	count := -1
	if limit.Limit != nil {
		count = max(*limit.Limit, -1)
	}
	switch {
	case limit.Offset > 0:
		out.WriteString("LIMIT " + strconv.Itoa(count) + " OFFSET " + strconv.Itoa(limit.Offset))
	case count >= 0:
		out.WriteString("LIMIT " + strconv.Itoa(count))
	}
}

// Migrator returns a migrator that is safe with foreign keys on.
func (d *Dialector) Migrator(db *gorm.DB) gorm.Migrator {
	config := migrator.Config{DB: db, Dialector: d, CreateIndexAfterCreateTable: true}
	return Migrator{migrator.Migrator{Config: config}}
}

var columnTypes = map[schema.DataType]string{
	schema.Bool: "numeric", schema.Int: "integer", schema.Uint: "integer", schema.Float: "real",
	schema.String: "text", schema.Bytes: "blob", schema.Time: "datetime",
}

// DataTypeOf returns the type of a field's column.
func (*Dialector) DataTypeOf(field *schema.Field) string {
	name, isKnown := columnTypes[field.DataType]
	switch tagged := field.TagSettings["TYPE"]; {
	case !isKnown:
		return string(field.DataType)
	case name == "integer" && field.AutoIncrement:
		return name + " PRIMARY KEY AUTOINCREMENT"
	case name == "datetime" && tagged != "":
		return tagged
	}
	return name
}

// DefaultValueOf is used in a batch in which only some rows have a value. SQLite generates a key for
// NULL. It has no way to ask for any other default there, and refuses the statement.
func (*Dialector) DefaultValueOf(field *schema.Field) clause.Expression {
	if !field.AutoIncrement {
		return clause.Expr{SQL: "DEFAULT"}
	}
	return clause.Expr{SQL: "NULL"}
}

// BindVarTo writes a placeholder.
func (*Dialector) BindVarTo(out clause.Writer, _ *gorm.Statement, _ any) { out.WriteByte('?') }

// QuoteTo quotes each part of a dotted name. A part that is already quoted stays as it is.
func (*Dialector) QuoteTo(out clause.Writer, name string) {
	for more := true; more; {
		var part string
		if quoted := leadingQuotedName(name); quoted != "" {
			part = quoted
			name, more = strings.CutPrefix(name[len(quoted):], ".")
		} else {
			part, name, more = strings.Cut(name, ".")
			part = quote(part)
		}
		if out.WriteString(part); more {
			out.WriteByte('.')
		}
	}
}

func leadingQuotedName(name string) string {
	if !strings.HasPrefix(name, "`") {
		return ""
	}
	scanner := sqltext.Scanner{Text: name}
	first := scanner.Next().Text
	if rest := name[len(first):]; strings.Count(first, "`")%2 != 0 || (rest != "" && rest[0] != '.') {
		return ""
	}
	return first
}

// quote uses backticks, because SQLite reads an unknown name in double quotes as a string.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// Explain returns the statement with its arguments, for logs, defaults and views.
func (*Dialector) Explain(text string, args ...any) string {
	return logger.ExplainSQL(text, nil, "'", args...)
}

// SavePoint sets a savepoint.
func (*Dialector) SavePoint(tx *gorm.DB, name string) error {
	return execute(tx, "SAVEPOINT "+quote(name))
}

// RollbackTo rolls back to a savepoint.
func (*Dialector) RollbackTo(tx *gorm.DB, name string) error {
	return execute(tx, "ROLLBACK TO SAVEPOINT "+quote(name))
}

// Translate returns GORM's error for a failed constraint. GORM calls it if TranslateError is set.
func (*Dialector) Translate(err error) error {
	switch {
	case errors.Is(err, lockstep.ErrUnique):
		return gorm.ErrDuplicatedKey
	case errors.Is(err, lockstep.ErrForeignKey):
		return gorm.ErrForeignKeyViolated
	case errors.Is(err, lockstep.ErrCheck):
		return gorm.ErrCheckConstraintViolated
	}
	return err
}
