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
	"maps"
	"slices"
	"strconv"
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
	before, err := countViolations(db, tables)
	if isMismatch(err) {
		// SQLite cannot check a table with a key whose parent columns are not unique.
		tables = slices.DeleteFunc(tables, func(table string) bool {
			_, err := countViolations(db, []string{table})
			return isMismatch(err)
		})
		before, err = countViolations(db, tables)
	}
	if err != nil {
		return err
	}
	if err := change(); err != nil {
		return err
	}
	after, err := countViolations(db, tables)
	for _, table := range tables {
		if added := after[table] - before[table]; added > 0 {
			return errors.Join(gorm.ErrForeignKeyViolated, &lockstep.Error{Code: "SQLITE_CONSTRAINT", Message: fmt.Sprintf(
				"FOREIGN KEY constraint failed: %d rows of %q would refer to no row; correct them first", added, table)})
		}
	}
	return err
}

func isMismatch(err error) bool {
	return err != nil && strings.Contains(err.Error(), "foreign key mismatch")
}

func countViolations(db *gorm.DB, tables []string) (map[string]int, error) {
	return countEach(db, tables, func(table string) string {
		return "pragma_foreign_key_check('" + strings.ReplaceAll(table, "'", "''") + "')"
	})
}

func countRows(db *gorm.DB, tables []string) (map[string]int, error) {
	return countEach(db, tables, func(table string) string { return "main." + quote(table) })
}

// countEach counts the rows of each table's source, in one query.
func countEach(db *gorm.DB, tables []string, source func(table string) string) (map[string]int, error) {
	if len(tables) == 0 {
		return nil, nil
	}
	var rows []string
	for _, table := range tables {
		rows = append(rows, "((SELECT count(*) FROM "+source(table)+"))")
	}
	column, err := queryColumn(db, "VALUES "+strings.Join(rows, ","))
	counts := map[string]int{}
	for i := 0; i < len(column) && err == nil; i++ {
		counts[tables[i]], err = strconv.Atoi(column[i])
	}
	return counts, err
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
	script, createTriggers, err := triggerStatements(db, tables)
	if err != nil {
		return err
	}
	before, err := countRows(db, tables)
	if err != nil {
		return err
	}
	copies := make([]tableCopy, len(tables))
	for i, table := range tables {
		copies[i] = tableCopy{table: "main." + quote(table), holder: fmt.Sprint("main.lockstep_rebuild_", i)}
		if copies[i].columns, err = storedColumns(db, table); err != nil {
			return err
		}
		script = append(script, copies[i].save()...)
	}
	for _, each := range slices.Backward(copies[1:]) {
		script = append(script, "DELETE FROM "+each.table)
	}
	if err := execute(db, slices.Concat(script, []string{"DROP TABLE " + copies[0].table, changed.statement()}, indexes, counter)...); err != nil {
		return err
	}

	newColumns, err := storedColumns(db, changed.name)
	if err != nil {
		return err
	}
	script = copies[0].restore(newColumns)
	for _, each := range copies[1:] {
		script = append(script, each.restore(each.columns)...)
	}
	if err := execute(db, append(script, createTriggers...)...); err != nil {
		return err
	}
	after, err := countRows(db, tables)
	if err == nil && !maps.Equal(before, after) {
		return fmt.Errorf("the numbers of rows would change from %v to %v, so nothing was changed", before, after)
	}
	return err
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

// triggerStatements drop the triggers of these tables, and create them again in their old order.
func triggerStatements(db *gorm.DB, tables []string) (drop, create []string, err error) {
	rows, err := query(db, `SELECT 'main', name, tbl_name, sql, rowid FROM sqlite_schema WHERE type = 'trigger'
		UNION ALL SELECT 'temp', name, tbl_name, 'CREATE TEMP' || substr(sql, 7), rowid FROM sqlite_temp_schema WHERE type = 'trigger'
		ORDER BY 1, 5`)
	for _, row := range rows {
		if containsName(tables, row[2]) {
			drop, create = append(drop, "DROP TRIGGER "+row[0]+"."+quote(row[1])), append(create, row[3])
		}
	}
	return drop, create, err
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

// tableCopy keeps the rows of a table in a holder, whose columns have no type and so convert nothing.
type tableCopy struct {
	table, holder string // As SQL.
	columns       []string
}

// lists returns the wanted columns of the table, and their counterparts in the holder.
func (c tableCopy) lists(wanted []string) (inTable, inHolder string) {
	var names, slots []string
	for i, name := range c.columns {
		if containsName(wanted, name) {
			names, slots = append(names, quote(name)), append(slots, fmt.Sprint("c", i))
		}
	}
	return strings.Join(names, ","), strings.Join(slots, ",")
}

func (c tableCopy) save() []string {
	names, slots := c.lists(c.columns)
	return []string{fmt.Sprintf("CREATE TABLE %s(%s)", c.holder, slots), fmt.Sprintf("INSERT INTO %s SELECT %s FROM %s", c.holder, names, c.table)}
}

// restore uses OR ABORT to override an ON CONFLICT clause of the table, which could drop rows.
func (c tableCopy) restore(wanted []string) []string {
	names, slots := c.lists(wanted)
	return []string{fmt.Sprintf("INSERT OR ABORT INTO %s(%s) SELECT %s FROM %s", c.table, names, slots, c.holder), "DROP TABLE " + c.holder}
}

// dropTables drops tables without changing any other. It must run in a transaction.
func dropTables(db *gorm.DB, tables []string) error {
	var drops []string
	for _, table := range tables {
		drops = append(drops, "DROP TABLE IF EXISTS "+quote(table))
	}
	isEnforced, err := isOn(db, "foreign_keys")
	if err != nil {
		return err
	}
	if !isEnforced {
		return execute(db, drops...)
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
	dropTriggers, _, err := triggerStatements(db, tables)
	if err != nil {
		return err
	}
	return withDeferredKeys(db, func() error { return execute(db, append(dropTriggers, drops...)...) })
}
