// Replaces the definition of a table, which SQLite can do only by dropping the table.
//
// With foreign keys on, DROP TABLE deletes the rows first, and that runs the ON DELETE actions of
// other tables. Inside a transaction the keys cannot be turned off. So the rows of every table that
// such an action can reach are set aside too, and put back afterwards. The triggers of all these
// tables are absent meanwhile. Views and other triggers refer to the table by name, and stay valid.

package lockstepgorm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"gorm.io/gorm"

	"lockstep"
	"lockstep/internal/sqltext"
)

// reference is one column of a foreign key.
type reference struct{ child, column, parent, onDelete string }

func readReferences(db *gorm.DB) (references []reference, err error) {
	rows, err := query(db, `SELECT t.name, k."from", k."table", k.on_delete
		FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS k WHERE t.type = 'table' AND t.rootpage > 0`)
	for _, row := range rows {
		references = append(references, reference{row[0], row[1], row[2], row[3]})
	}
	return references, err
}

func containsName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(each string) bool { return sqltext.SameName(each, name) })
}

// reachedByDelete returns the table, and then the tables that deleting its rows could change.
func reachedByDelete(table string, references []reference) []string {
	tables := []string{table}
	for i := 0; i < len(tables); i++ {
		for _, each := range references {
			acts := each.onDelete != "NO ACTION" && each.onDelete != "RESTRICT"
			if acts && sqltext.SameName(each.parent, tables[i]) && !containsName(tables, each.child) {
				tables = append(tables, each.child)
			}
		}
	}
	return tables
}

// rebuild gives a table a new definition with the same columns. It must run in a transaction.
func rebuild(db *gorm.DB, changed *definition) error {
	isEnforced, err := isOn(db, "foreign_keys")
	if err != nil {
		return err
	}
	references, err := readReferences(db)
	if err != nil {
		return err
	}
	var checked []string
	if isEnforced || db.Statement.Context.Value(suspendedKeys{}) != nil {
		checked = append(checked, changed.name)
		for _, each := range references {
			if sqltext.SameName(each.parent, changed.name) && !containsName(checked, each.child) {
				checked = append(checked, each.child)
			}
		}
	}
	err = keepingKeys(db, checked, func() error {
		if !isEnforced {
			return replaceTable(db, changed, []string{changed.name})
		}
		return withDeferredKeys(db, func() error { return replaceTable(db, changed, reachedByDelete(changed.name, references)) })
	})
	if err != nil {
		return fmt.Errorf("cannot change the table %q: %w", changed.name, err)
	}
	return nil
}

// keepingKeys fails if the change adds violations of the foreign keys of these tables.
func keepingKeys(db *gorm.DB, tables []string, change func() error) error {
	const check = "SELECT count(*) FROM pragma_foreign_key_check(?)"
	before := map[string]string{}
	for _, table := range tables {
		count, err := queryColumn(db, check, table)
		if err == nil {
			before[table] = count[0]
		} else if !strings.Contains(err.Error(), "foreign key mismatch") { // SQLite cannot check such a key.
			return err
		}
	}
	if err := change(); err != nil {
		return err
	}
	for _, table := range tables {
		if before[table] == "" {
			continue
		}
		added, err := queryColumn(db, "SELECT count(*) - ? AS n FROM pragma_foreign_key_check(?) HAVING n > 0", before[table], table)
		if err != nil {
			return err
		}
		if len(added) > 0 {
			return errors.Join(gorm.ErrForeignKeyViolated, &lockstep.Error{Code: "SQLITE_CONSTRAINT", Message: fmt.Sprintf(
				"FOREIGN KEY constraint failed: %s rows of %q would refer to no row; correct them first", added[0], table)})
		}
	}
	return nil
}

// replaceTable replaces the first of the tables, and preserves the rows of all.
func replaceTable(db *gorm.DB, changed *definition, tables []string) error {
	indexes, err := queryColumn(db, "SELECT sql FROM sqlite_schema WHERE type = 'index' AND tbl_name = ? COLLATE NOCASE AND sql NOT NULL", changed.name)
	if err != nil {
		return err
	}
	counter, err := counterStatements(db, changed)
	if err != nil {
		return err
	}
	triggers, err := dropTriggers(db, tables)
	if err != nil {
		return err
	}
	copies := make([]tableCopy, len(tables))
	for i, table := range tables {
		copies[i] = tableCopy{table: table, holder: fmt.Sprint("lockstep_rebuild_", i)}
		if err := copies[i].save(db); err != nil {
			return err
		}
	}
	for _, table := range slices.Backward(tables[1:]) {
		if err := execute(db, "DELETE FROM main."+quote(table)); err != nil {
			return err
		}
	}
	if err := execute(db, slices.Concat([]string{"DROP TABLE main." + quote(changed.name), changed.statement()}, indexes, counter)...); err != nil {
		return err
	}
	for _, each := range copies {
		if err := each.restore(db); err != nil {
			return err
		}
	}
	return execute(db, triggers...)
}

// counterStatements restore the counter of AUTOINCREMENT, so that deleted keys are not used again.
func counterStatements(db *gorm.DB, changed *definition) ([]string, error) {
	hasCounters, err := exists(db, "SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'")
	isAutoIncrement := func(token sqltext.Token) bool { return token.Is("autoincrement") }
	if err != nil || !hasCounters || !slices.ContainsFunc(sqltext.Tokens(changed.statement()), isAutoIncrement) {
		return nil, err
	}
	return queryColumn(db, `SELECT format('INSERT INTO main.sqlite_sequence VALUES(%Q, %d)', name, seq)
		FROM main.sqlite_sequence WHERE name = ?`, changed.name)
}

// dropTriggers returns the statements that create the triggers again, in their old order.
func dropTriggers(db *gorm.DB, tables []string) (statements []string, err error) {
	rows, err := query(db, `SELECT 'main', name, tbl_name, sql, rowid FROM sqlite_schema WHERE type = 'trigger'
		UNION ALL SELECT 'temp', name, tbl_name, 'CREATE TEMP' || substr(sql, 7), rowid FROM sqlite_temp_schema WHERE type = 'trigger'
		ORDER BY 1, 5`)
	for _, row := range rows {
		if err == nil && containsName(tables, row[2]) {
			statements = append(statements, row[3])
			err = execute(db, "DROP TRIGGER "+row[0]+"."+quote(row[1]))
		}
	}
	return statements, err
}

// tableCopy keeps the rows of a table in a holder, whose columns have no type and so convert nothing.
type tableCopy struct {
	table, holder string
	columns       []string
	rows          string
}

// storedColumns returns the columns that an INSERT can set. They include the rowid, unless a column
// is an alias for it.
func storedColumns(db *gorm.DB, table string) ([]string, error) {
	return queryColumn(db, `SELECT name FROM pragma_table_xinfo(?1, 'main') WHERE NOT hidden
		UNION ALL SELECT * FROM (SELECT column1 FROM (VALUES ('rowid'), ('_rowid_'), ('oid'))
			WHERE column1 NOT IN (SELECT lower(name) FROM pragma_table_xinfo(?1, 'main'))
			AND NOT (SELECT wr FROM pragma_table_list(?1) WHERE schema = 'main')
			AND (NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(?1, 'main') WHERE pk)
				OR EXISTS (SELECT 1 FROM pragma_index_list(?1, 'main') WHERE origin = 'pk')) LIMIT 1)`, table)
}

func (c *tableCopy) count(db *gorm.DB) (string, error) {
	count, err := queryColumn(db, "SELECT count(*) FROM main."+quote(c.table))
	return strings.Join(count, ""), err
}

func (c *tableCopy) save(db *gorm.DB) (err error) {
	if c.columns, err = storedColumns(db, c.table); err != nil {
		return err
	}
	if c.rows, err = c.count(db); err != nil {
		return err
	}
	var names, slots []string
	for i, name := range c.columns {
		names, slots = append(names, quote(name)), append(slots, fmt.Sprint("c", i))
	}
	return execute(db, fmt.Sprintf("CREATE TABLE main.%s(%s)", c.holder, strings.Join(slots, ",")),
		fmt.Sprintf("INSERT INTO main.%s SELECT %s FROM main.%s", c.holder, strings.Join(names, ","), quote(c.table)))
}

func (c *tableCopy) restore(db *gorm.DB) error {
	wanted, err := storedColumns(db, c.table)
	if err != nil {
		return err
	}
	var names, slots []string
	for i, name := range c.columns {
		if containsName(wanted, name) {
			names, slots = append(names, quote(name)), append(slots, fmt.Sprint("c", i))
		}
	}
	// OR ABORT overrides an ON CONFLICT clause of the table, which could drop rows.
	err = execute(db, fmt.Sprintf("INSERT OR ABORT INTO main.%s(%s) SELECT %s FROM main.%s", quote(c.table),
		strings.Join(names, ","), strings.Join(slots, ","), c.holder), "DROP TABLE main."+c.holder)
	if err != nil {
		return err
	}
	rows, err := c.count(db)
	if err == nil && rows != c.rows {
		return fmt.Errorf("%q would have %s rows instead of %s, so nothing was changed", c.table, rows, c.rows)
	}
	return err
}

// dropTables drops tables without changing any other. It must run in a transaction.
func dropTables(db *gorm.DB, tables []string) error {
	drop := func() error {
		for _, table := range tables {
			if err := execute(db, "DROP TABLE IF EXISTS "+quote(table)); err != nil {
				return err
			}
		}
		return nil
	}
	isEnforced, err := isOn(db, "foreign_keys")
	if err != nil {
		return err
	}
	if !isEnforced {
		return drop()
	}
	references, err := readReferences(db)
	if err != nil {
		return err
	}
	for _, each := range references {
		if !containsName(tables, each.parent) || containsName(tables, each.child) {
			continue
		}
		isUsed, err := exists(db, "SELECT 1 FROM main."+quote(each.child)+" WHERE "+quote(each.column)+" NOT NULL")
		if err != nil {
			return err
		}
		if isUsed {
			return fmt.Errorf("cannot drop the table %q inside a transaction, because rows of %q refer to it; "+
				"drop both tables in one call, or drop it outside a transaction: %w", each.parent, each.child, gorm.ErrForeignKeyViolated)
		}
	}
	if _, err := dropTriggers(db, tables); err != nil {
		return err
	}
	return withDeferredKeys(db, drop)
}
