// The calls of GORM's migrator that read the schema.

package lockstepgorm

import (
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gorm.io/gorm"
	"gorm.io/gorm/migrator"

	"lockstep/internal/sqltext"
)

const (
	// SQLite reserves the prefix, which Lockstep's system tables have too.
	userTables  = `FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite\_%' ESCAPE '\'`
	indexByName = "FROM sqlite_schema WHERE type = 'index' AND tbl_name = ? COLLATE NOCASE AND name = ? COLLATE NOCASE"
)

func columnName(statement *gorm.Statement, name string) string {
	if statement.Schema != nil {
		if field := statement.Schema.LookUpField(name); field != nil && field.DBName != "" {
			return field.DBName
		}
	}
	return name
}

func indexName(statement *gorm.Statement, name string) string {
	if statement.Schema != nil {
		if index := statement.Schema.LookIndex(name); index != nil {
			return index.Name
		}
	}
	return name
}

// has logs an error, which GORM's interface has no way to return.
func (m Migrator) has(model any, look func(*gorm.Statement) (bool, error)) (found bool) {
	err := m.RunWithValue(model, func(statement *gorm.Statement) (err error) {
		found, err = look(statement)
		return err
	})
	if err != nil {
		m.DB.Logger.Error(m.DB.Statement.Context, "cannot read the schema: %v", err)
	}
	return found
}

// CurrentDatabase is "main". A cluster has one database.
func (Migrator) CurrentDatabase() string { return "main" }

// GetTables leaves out the tables of SQLite and Lockstep.
func (m Migrator) GetTables() ([]string, error) { return queryColumn(m.DB, "SELECT name "+userTables) }

// HasTable takes a model or a name.
func (m Migrator) HasTable(model any) bool {
	return m.has(model, func(statement *gorm.Statement) (bool, error) {
		return exists(m.DB, "SELECT 1 "+userTables+" AND name = ? COLLATE NOCASE", statement.Table)
	})
}

// HasColumn takes the name of a column or of a field.
func (m Migrator) HasColumn(model any, name string) bool {
	return m.has(model, func(statement *gorm.Statement) (bool, error) {
		return exists(m.DB, "SELECT 1 FROM pragma_table_xinfo(?) WHERE name = ? COLLATE NOCASE", statement.Table, columnName(statement, name))
	})
}

// HasIndex takes the name of an index or of a field.
func (m Migrator) HasIndex(model any, name string) bool {
	return m.has(model, func(statement *gorm.Statement) (bool, error) {
		return exists(m.DB, "SELECT 1 "+indexByName, statement.Table, indexName(statement, name))
	})
}

// HasConstraint takes the name of a constraint or of a field.
func (m Migrator) HasConstraint(model any, name string) bool {
	return m.has(model, func(statement *gorm.Statement) (bool, error) {
		table, name := m.resolveConstraint(statement, name)
		d, err := findDefinition(m.DB, table)
		return d != nil && d.removeConstraints(named(name)), err
	})
}

// GetIndexes leaves out the indexes that implement UNIQUE constraints.
func (m Migrator) GetIndexes(model any) (indexes []gorm.Index, err error) {
	err = m.RunWithValue(model, func(statement *gorm.Statement) error {
		rows, err := query(m.DB, `SELECT i.name, i.origin, i."unique", c.name
			FROM pragma_index_list(?) AS i, pragma_index_info(i.name) AS c WHERE i.origin != 'u' ORDER BY i.seq, c.seqno`, statement.Table)
		var index *migrator.Index
		for _, row := range rows {
			if index == nil || index.NameValue != row[0] {
				index = &migrator.Index{TableName: statement.Table, NameValue: row[0],
					PrimaryKeyValue: known(row[1] == "pk"), UniqueValue: known(row[2] == "1")}
				indexes = append(indexes, index)
			}
			index.ColumnList = append(index.ColumnList, row[3])
		}
		return err
	})
	return indexes, err
}

func known(value bool) sql.NullBool { return sql.NullBool{Bool: value, Valid: true} }

func text(value string) sql.NullString { return sql.NullString{String: value, Valid: true} }

// ColumnTypes describes the columns of a table or a view. A unique index does not make its column
// count as unique; a constraint does.
func (m Migrator) ColumnTypes(model any) (types []gorm.ColumnType, err error) {
	err = m.RunWithValue(model, func(statement *gorm.Statement) error {
		scanned, err := m.scannedTypes(statement.Table)
		if err != nil {
			return err
		}
		d, err := findDefinition(m.DB, statement.Table)
		if err != nil {
			return err
		}
		rows, err := query(m.DB, `SELECT name, type, "notnull", dflt_value, pk, name IN (
				SELECT min(c.name) FROM pragma_index_list(?1) AS i, pragma_index_info(i.name) AS c
				WHERE i.origin = 'u' GROUP BY i.name HAVING count(*) = 1)
			FROM pragma_table_xinfo(?1) WHERE hidden != 1`, statement.Table)
		if err != nil {
			return err
		}
		if len(rows) != len(scanned) {
			return fmt.Errorf("the table %q changed while its columns were read; try again", statement.Table)
		}
		for i, row := range rows {
			column := migrator.ColumnType{SQLColumnType: scanned[i], NameValue: text(row[0]), NullableValue: known(row[2] == "0"),
				DefaultValueValue: defaultValue(row[3]), PrimaryKeyValue: known(row[4] != "0"), UniqueValue: known(row[5] == "1")}
			declared := row[1]
			if d != nil && d.column(row[0]) != nil {
				defined := d.column(row[0])
				declared = defined.declared // SQLite reports some types in upper case.
				column.AutoIncrementValue = known(slices.ContainsFunc(defined.constraints, func(each constraint) bool {
					return each.kind == "primary" && mentions(each.text, "autoincrement")
				}))
			}
			setType(&column, declared)
			// SQLite ignores the case of names, but AutoMigrate does not and would add the column again.
			if statement.Schema != nil {
				for _, name := range statement.Schema.DBNames {
					if sqltext.SameName(name, row[0]) {
						column.NameValue = text(name)
					}
				}
			}
			types = append(types, column)
		}
		return nil
	})
	return types, err
}

func (m Migrator) scannedTypes(table string) ([]*sql.ColumnType, error) {
	rows, err := m.DB.Statement.ConnPool.QueryContext(m.DB.Statement.Context, "SELECT * FROM "+quote(table)+" LIMIT 0")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	return rows.ColumnTypes()
}

// setType splits a type such as varchar(20) or decimal(10,2).
func setType(column *migrator.ColumnType, declared string) {
	name, sizes, _ := strings.Cut(declared, "(")
	column.ColumnTypeValue, column.DataTypeValue = text(declared), text(strings.TrimSpace(name))
	number := func(digits string) sql.NullInt64 {
		value, err := strconv.ParseInt(strings.Trim(digits, " )"), 10, 64)
		return sql.NullInt64{Int64: value, Valid: err == nil}
	}
	if precision, scale, hasScale := strings.Cut(sizes, ","); hasScale {
		column.DecimalSizeValue, column.ScaleValue = number(precision), number(scale)
	} else {
		column.LengthValue = number(sizes)
	}
}

// defaultValue removes the quotes of a string.
func defaultValue(expression string) sql.NullString {
	tokens := sqltext.Tokens(expression)
	switch {
	case len(tokens) == 0 || (len(tokens) == 1 && tokens[0].Is("null")):
		return sql.NullString{}
	case len(tokens) == 1:
		return text(tokens[0].Name())
	}
	return text(expression)
}
