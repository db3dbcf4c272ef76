//go:build libsqlite3

// Applies generated migrations with GORM's own SQLite dialector and with Lockstep's, and compares
// the errors, the rows, the columns and the effect of the constraints. GORM's dialector imports
// mattn/go-sqlite3, so this file needs the same tag as mattn_test.go.

package differential

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"lockstep/lockstepgorm"
)

// modelField is one field of a generated model.
type modelField struct {
	name, defaultValue, check string
	kind                      reflect.Type
	notNull                   bool
}

func (f modelField) checkName() string { return "check_" + strings.ToLower(f.name) }

func modelOf(fields []modelField) any {
	members := []reflect.StructField{{Name: "ID", Type: reflect.TypeFor[uint]()}}
	for _, f := range fields {
		tags := []string{"column:" + strings.ToLower(f.name)}
		if f.notNull {
			tags = append(tags, "not null")
		}
		if f.defaultValue != "" {
			tags = append(tags, "default:"+f.defaultValue)
		}
		if f.check != "" {
			tags = append(tags, "check:"+f.checkName()+","+strings.ToLower(f.name)+f.check)
		}
		members = append(members, reflect.StructField{Name: f.name, Type: f.kind, Tag: reflect.StructTag(`gorm:"` + strings.Join(tags, ";") + `"`)})
	}
	return reflect.New(reflect.StructOf(members)).Interface()
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func defaultFor(random *rand.Rand, kind reflect.Type) string {
	if kind.Kind() == reflect.String {
		return oneOf(random, "", "none", "other")
	}
	return oneOf(random, "", "3", "-5")
}

// nextMigration returns the fields after a change, its description, and the call that makes it.
func nextMigration(random *rand.Rand, before []modelField, step int) ([]modelField, string, func(*gorm.DB) error) {
	after, at := slices.Clone(before), random.IntN(len(before))
	field := &after[at]
	run := func(db *gorm.DB) error { return db.AutoMigrate(modelOf(after)) }
	action := oneOf(random, "add", "add", "null", "null", "null", "check", "check", "check", "default", "write")
	switch {
	case action == "add":
		kind := oneOf(random, reflect.TypeFor[int](), reflect.TypeFor[float64](), reflect.TypeFor[string]())
		after = append(after, modelField{name: fmt.Sprint("F", step), kind: kind, defaultValue: defaultFor(random, kind), notNull: random.IntN(2) == 0})
	case action == "null":
		if field.notNull = !field.notNull; field.notNull { // AutoMigrate only drops NOT NULL.
			run = func(db *gorm.DB) error { return db.Migrator().AlterColumn(modelOf(after), field.name) }
		}
	case action == "check" && field.check == "":
		field.check = oneOf(random, " >= 0", " <> 500", " IS NOT NULL")
	case action == "check":
		field.check = ""
		run = func(db *gorm.DB) error { return db.Migrator().DropConstraint(modelOf(before), field.checkName()) }
	case action == "default":
		field.defaultValue = defaultFor(random, field.kind)
	default:
		text := fmt.Sprintf("UPDATE items SET %s = %s WHERE id = 2", field.name, oneOf(random, "NULL", "8"))
		run = func(db *gorm.DB) error { return db.Exec(text).Error }
	}
	return after, fmt.Sprint(action, " ", field.name, ": ", after), run
}

// describeItems returns each column's definition and values, and what writes to it do.
func describeItems(t *testing.T, orm *gorm.DB, db *sql.DB, fields []modelField) (text string) {
	for _, f := range fields {
		column, values := strings.ToLower(f.name), ""
		err := db.QueryRow(fmt.Sprintf(`SELECT format('%%s %%d %%s: %%s', type, "notnull", replace(dflt_value, '"', ''''),
			(SELECT group_concat(quote(%s)) FROM items)) FROM pragma_table_info('items') WHERE name = ?`, column), column).Scan(&values)
		if err != nil {
			t.Fatal(err)
		}
		text += fmt.Sprintln(column, values, orm.Table("items").Migrator().HasConstraint(modelOf(fields), f.checkName()))
		for _, value := range []string{"NULL", "-7", "500"} {
			// If no constraint fails the statement, an overflow does, so it changes nothing.
			_, err := db.Exec("UPDATE items SET " + column + " = " + value + " WHERE id = 1 RETURNING abs(-9223372036854775807 - id)")
			text += fmt.Sprintln(value, describeError(err))
		}
	}
	return text
}

// statementLog collects the statements that GORM logs.
type statementLog struct {
	logger.Interface
	text strings.Builder
}

func (l *statementLog) Trace(_ context.Context, _ time.Time, statement func() (string, int64), _ error) {
	text, _ := statement()
	l.text.WriteString(text + "\n")
}

// oldSQLite is a pool whose leader looks like one with SQLite 3.46.1.
type oldSQLite struct{ *sql.DB }

type oldTransaction struct{ *sql.Tx }

func (o oldSQLite) BeginTx(ctx context.Context, options *sql.TxOptions) (gorm.ConnPool, error) {
	tx, err := o.DB.BeginTx(ctx, options)
	return &oldTransaction{tx}, err
}

func (o *oldTransaction) QueryContext(ctx context.Context, text string, args ...any) (*sql.Rows, error) {
	return o.Tx.QueryContext(ctx, strings.ReplaceAll(text, "sqlite_version()", "'3.46.1'"), args...)
}

func openItems(t *testing.T, dialector gorm.Dialector, log logger.Interface, fields []modelField) *gorm.DB {
	orm, err := gorm.Open(dialector, &gorm.Config{Logger: log})
	if err == nil {
		err = cmp.Or(orm.Exec("DROP TABLE IF EXISTS items").Error, orm.Table("items").AutoMigrate(modelOf(fields)),
			orm.Exec("INSERT INTO items VALUES (1, 1), (2, NULL), (3, 30)").Error)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { orm.Exec("DROP TABLE items") })
	return orm
}

func openPool(t *testing.T, driver, name string) *sql.DB {
	db, err := sql.Open(driver, name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// compareMigrations returns the statements that Lockstep's dialector has logged.
func compareMigrations(t *testing.T, seed int, wrap func(*sql.DB) gorm.ConnPool) (logged string) {
	t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
		random, fields := rand.New(rand.NewPCG(uint64(seed), 0)), []modelField{{name: "Size", kind: reflect.TypeFor[int]()}}
		log := &statementLog{Interface: logger.Discard}
		theirPool := openPool(t, "sqlite3", filepath.Join(t.TempDir(), "db")+"?_sync=0")
		ourPool := openPool(t, "lockstep", os.Getenv("LOCKSTEP_URLS")+"?timeout=90s&node_timeout=60s&foreign_keys=on")
		theirs := openItems(t, sqlite.New(sqlite.Config{Conn: theirPool}), logger.Discard, fields)
		ours := openItems(t, lockstepgorm.New(wrap(ourPool)), log, fields)
		for step := range 12 {
			after, name, run := nextMigration(random, fields, step)
			t.Log(name)
			err := run(theirs.Table("items"))
			if err == nil {
				fields = after
			}
			wanted := strings.ReplaceAll(describeError(err), "items__temp", "items") + "\n" + describeItems(t, theirs, theirPool, fields)
			got := strings.Replace(describeError(run(ours.Table("items"))), `cannot change the table "items": `, "", 1) + "\n" + describeItems(t, ours, ourPool, fields)
			if got != wanted {
				t.Fatalf("GORM's dialector:\n%s\nLockstep's:\n%s", wanted, got)
			}
			logged += log.text.String()
			log.text.Reset()
			if err := ours.Table("items").AutoMigrate(modelOf(fields)); err != nil || log.text.Len() > 0 {
				t.Fatalf("a second AutoMigrate returned %v and ran:\n%s", err, &log.text)
			}
		}
	})
	return logged
}

var newForms = []string{"SET NOT NULL", "DROP NOT NULL", "ADD CONSTRAINT", "DROP CONSTRAINT", "CHECK (coalesce("}

func TestMigrationsHaveTheSameEffectAsWithGormsDialector(t *testing.T) {
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("LOCKSTEP_SEEDS"), "12"))
	if err != nil {
		t.Fatal(err)
	}
	logged := ""
	for seed := range seeds {
		logged += compareMigrations(t, seed, func(db *sql.DB) gorm.ConnPool { return db })
	}
	for _, text := range append(newForms, "lockstep_rebuild") {
		if !strings.Contains(logged, text) {
			t.Errorf("no migration has run %s", text)
		}
	}
}

func TestMigrationsRebuildIfTheLeaderHasAnOlderSQLite(t *testing.T) {
	for seed := range 3 {
		logged := compareMigrations(t, seed, func(db *sql.DB) gorm.ConnPool { return oldSQLite{db} })
		for _, text := range newForms {
			if strings.Contains(logged, text) {
				t.Errorf("seed %d has run %s", seed, text)
			}
		}
	}
}
