// The calls of GORM's migrator that change the schema.

package lockstepgorm

import (
	"fmt"
	"slices"
	"strings"

	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/migrator"

	"lockstep/internal/sqltext"
)

// migrationPassesMax ends an AutoMigrate that changes the schema in every pass and then fails.
const migrationPassesMax = 100

// Migrator implements gorm.Migrator. Each change of a table takes effect completely or not at all.
type Migrator struct{ migrator.Migrator }

// AutoMigrate may be called by several processes at once. One of them can then fail because another
// has just made the same change, so it looks again after a failure unless the schema stood still.
func (m Migrator) AutoMigrate(models ...any) error {
	for pass := 1; ; pass++ {
		before, err := queryColumn(m.DB, "PRAGMA schema_version")
		if err != nil {
			return err
		}
		if err = m.Migrator.AutoMigrate(models...); err == nil || inTransaction(m.DB) || pass == migrationPassesMax {
			return err
		}
		if after, readErr := queryColumn(m.DB, "PRAGMA schema_version"); readErr != nil || slices.Equal(before, after) {
			return err
		}
	}
}

// CreateTable creates each table together with its indexes.
func (m Migrator) CreateTable(models ...any) error {
	for _, model := range m.ReorderModels(models, false) {
		if err := m.atomically(func(m Migrator) error { return m.Migrator.CreateTable(model) }); err != nil {
			return err
		}
	}
	return nil
}

// DropTable never changes the rows of other tables. Inside a transaction with foreign keys on, it
// fails if such rows refer to a dropped table.
func (m Migrator) DropTable(models ...any) error {
	var tables []string
	for _, model := range slices.Backward(m.ReorderModels(models, false)) {
		err := m.RunWithValue(model, func(statement *gorm.Statement) error {
			tables = append(tables, statement.Table)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return m.atomically(func(m Migrator) error { return dropTables(m.DB, tables) })
}

// changeTable gives the table the definition that edit makes, in place or else by a rebuild. Edit
// must keep the names and the order of the columns.
func (m Migrator) changeTable(table string, edit func(*definition) error) error {
	return m.atomically(func(m Migrator) error {
		d, err := readDefinition(m.DB, table)
		if err != nil {
			return err
		}
		old := d.clone()
		if err := edit(d); err != nil {
			return err
		}
		if isDone, err := alterInPlace(m.DB, old, d); isDone || err != nil {
			return err
		}
		return rebuild(m.DB, d)
	})
}

// render returns the SQL of an expression whose arguments are names and other expressions.
func (m Migrator) render(expression clause.Expr) string {
	statement := &gorm.Statement{DB: m.DB}
	expression.Build(statement)
	if len(statement.Vars) > 0 {
		return m.Explain(statement.SQL.String(), statement.Vars...)
	}
	return statement.SQL.String()
}

// AlterColumn sets a column's type, NOT NULL and default from its field. Its other constraints stay.
func (m Migrator) AlterColumn(model any, name string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		if statement.Schema == nil || statement.Schema.LookUpField(name) == nil {
			return fmt.Errorf("the model of the table %q has no field %q", statement.Table, name)
		}
		field := statement.Schema.LookUpField(name)
		wanted := m.render(m.DB.Migrator().FullDataTypeOf(field))
		return m.changeTable(statement.Table, func(d *definition) error {
			old := d.column(field.DBName)
			if old == nil {
				return fmt.Errorf("the table %q has no column %q", d.name, field.DBName)
			}
			changed := parseColumn(old.nameText + " " + wanted)
			var kept []constraint
			for _, each := range old.constraints {
				isReplaced := changed.has(each.kind) || slices.Contains([]string{"not", "null", "default"}, each.kind)
				if !isReplaced {
					kept = append(kept, each)
				}
			}
			if changed.has("primary") {
				// The same key, as a constraint of the table. A composite one stays, and SQLite refuses the change.
				d.constraints = slices.DeleteFunc(d.constraints, func(each constraint) bool {
					return each.kind == "primary" && each.covers(old.name) && !strings.Contains(each.text, ",")
				})
			}
			changed.constraints = append(changed.constraints, kept...)
			*old = changed
			return nil
		})
	})
}

// DropColumn also drops the indexes and constraints of the table that involve the column. It fails
// if a view, a trigger or another table's foreign key needs the column.
func (m Migrator) DropColumn(model any, name string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		table, name := statement.Table, columnName(statement, name)
		return m.atomically(func(m Migrator) error {
			d, err := readDefinition(m.DB, table)
			if err != nil || d.column(name) == nil {
				return err
			}
			if err := m.checkUnreferenced(table, name); err != nil {
				return err
			}
			if err := m.dropIndexesOn(table, name); err != nil {
				return err
			}
			err = m.changeTable(table, func(d *definition) error {
				if dropped := d.column(name); dropped.has("primary") || dropped.has("unique") {
					dropped.constraints = nil
				}
				d.removeConstraints(func(each constraint) bool { return each.covers(name) })
				return nil
			})
			if err != nil {
				return err
			}
			return execute(m.DB, "ALTER TABLE "+quote(table)+" DROP COLUMN "+quote(name))
		})
	})
}

func (m Migrator) checkUnreferenced(table, column string) error {
	children, err := queryColumn(m.DB, `SELECT t.name FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS k
		WHERE t.type = 'table' AND t.rootpage > 0 AND k."table" = ?1 COLLATE NOCASE
		AND coalesce(k."to", (SELECT name FROM pragma_table_info(?1) WHERE pk = k.seq + 1)) = ?2 COLLATE NOCASE`, table, column)
	if len(children) > 0 {
		return fmt.Errorf("cannot drop the column %q of %q, because a foreign key of %q refers to it; drop that constraint first",
			column, table, children[0])
	}
	return err
}

func (m Migrator) dropIndexesOn(table, column string) error {
	indexes, err := query(m.DB, "SELECT name, sql FROM sqlite_schema WHERE type = 'index' AND tbl_name = ? COLLATE NOCASE AND sql NOT NULL", table)
	if err != nil {
		return err
	}
	var drops []string
	for _, index := range indexes {
		tokens := grouped(index[1])
		if mentions(span(index[1], tokens[slices.IndexFunc(tokens, isGroup):]), column) {
			drops = append(drops, "DROP INDEX "+quote(index[0]))
		}
	}
	return execute(m.DB, drops...)
}

// CreateConstraint adds a constraint of the model, or replaces the one with its name.
func (m Migrator) CreateConstraint(model any, name string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		found, table := m.GuessConstraintInterfaceAndTable(statement, name)
		if found == nil {
			return nil // As with GORM's other dialectors.
		}
		text, args := found.Build()
		added := constraint{name: found.GetName(), text: m.render(clause.Expr{SQL: text, Vars: args})}
		return m.changeTable(table, func(d *definition) error {
			if !slices.ContainsFunc(d.constraints, func(each constraint) bool { return each.text == added.text }) {
				d.removeConstraints(named(added.name))
				d.constraints = append(d.constraints, added)
			}
			return nil
		})
	})
}

// resolveConstraint takes the name of a constraint or of a field.
func (m Migrator) resolveConstraint(statement *gorm.Statement, name string) (table, resolved string) {
	found, table := m.GuessConstraintInterfaceAndTable(statement, name)
	if found == nil {
		return statement.Table, name
	}
	return table, found.GetName()
}

// DropConstraint does nothing if the table has no constraint with the name.
func (m Migrator) DropConstraint(model any, name string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		table, name := m.resolveConstraint(statement, name)
		return m.changeTable(table, func(d *definition) error {
			d.removeConstraints(named(name))
			return nil
		})
	})
}

// CreateIndex creates an index of the model. Prefix lengths, comments and index types do not exist
// in SQLite, and are left out.
func (m Migrator) CreateIndex(model any, name string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		if statement.Schema == nil || statement.Schema.LookIndex(name) == nil {
			return fmt.Errorf("the model of the table %q has no index %q", statement.Table, name)
		}
		index := statement.Schema.LookIndex(name)
		var keys []string
		for _, field := range index.Fields {
			key := field.Expression
			if key == "" {
				key = quote(field.DBName)
			}
			keys = append(keys, key+prefixed(" COLLATE ", field.Collate)+prefixed(" ", field.Sort))
		}
		return execute(m.DB, fmt.Sprintf("CREATE%s INDEX %s ON %s(%s)%s", prefixed(" ", index.Class), quote(index.Name),
			quote(statement.Table), strings.Join(keys, ","), prefixed(" WHERE ", index.Where)))
	})
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// DropIndex takes the name of an index or of a field.
func (m Migrator) DropIndex(model any, name string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		return execute(m.DB, "DROP INDEX "+quote(indexName(statement, name)))
	})
}

// RenameIndex builds the index again under its new name.
func (m Migrator) RenameIndex(model any, from, to string) error {
	return m.RunWithValue(model, func(statement *gorm.Statement) error {
		return m.atomically(func(m Migrator) error {
			texts, err := queryColumn(m.DB, "SELECT sql "+indexByName+" AND sql NOT NULL", statement.Table, from)
			if err != nil {
				return err
			}
			if len(texts) == 0 {
				return fmt.Errorf("the table %q has no index %q", statement.Table, from)
			}
			tokens := sqltext.Tokens(texts[0])
			old := tokens[slices.IndexFunc(tokens, func(token sqltext.Token) bool { return token.Is("on") })-1]
			return execute(m.DB, "DROP INDEX "+quote(from), texts[0][:old.Start]+quote(to)+texts[0][old.End():])
		})
	})
}
