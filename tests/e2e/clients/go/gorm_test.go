// The GORM dialector, and above all its migrations with foreign keys on.

package drivertests

import (
	"database/sql"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"lockstep"
	"lockstep/lockstepgorm"
)

func openGorm(db gorm.ConnPool) *gorm.DB {
	return must(gorm.Open(lockstepgorm.New(db), &gorm.Config{Logger: logger.Discard, TranslateError: true}))
}

type Author struct {
	ID        uint
	Name      string  `gorm:"uniqueIndex;size:40"`
	Age       int     `gorm:"check:age >= 0;default:20"`
	Note      string  `gorm:"default:'it''s new'"`
	Price     float64 `gorm:"type:decimal(10,2);default:(1 + 1)"`
	CreatedAt time.Time
	Books     []Book `gorm:"constraint:OnDelete:CASCADE"`
}

type Book struct {
	ID       uint
	AuthorID uint
}

func TestSimGormModelsAndErrors(t *testing.T) {
	db := open(t, "foreign_keys=on")
	orm := openGorm(db)
	ok(t, orm.AutoMigrate(&Author{}, &Book{}))
	version := read(t, db, "PRAGMA schema_version")
	ok(t, orm.AutoMigrate(&Author{}, &Book{}))
	expect(t, db, "PRAGMA schema_version", version)
	create := func(model func() any) error {
		return lockstepgorm.RunTransaction(orm, func(tx *gorm.DB) error { return tx.Create(model()).Error })
	}
	ok(t, create(func() any { return &Author{Name: "ada", Books: []Book{{}, {}}} }))
	is(t, create(func() any { return &Author{Name: "ada"} }), gorm.ErrDuplicatedKey)
	is(t, create(func() any { return &Author{Name: "bob", Age: -1} }), gorm.ErrCheckConstraintViolated)
	is(t, create(func() any { return &Book{AuthorID: 99} }), gorm.ErrForeignKeyViolated)
	var author Author
	if ok(t, orm.Preload("Books").First(&author).Error); len(author.Books) != 2 || author.Age != 20 || author.CreatedAt.IsZero() {
		t.Errorf("got %+v", author)
	}
	tables := must(orm.Migrator().GetTables())
	if !slices.Contains(tables, "authors") || slices.Contains(tables, "sqlite_lockstep_keys") || orm.Migrator().HasTable("sqlite_lockstep_keys") {
		t.Errorf("got the tables %q", tables)
	}
}

// family has everything that dropping and creating the table `parents` could damage.
const family = `
	PRAGMA foreign_keys=OFF; BEGIN;
	DROP VIEW IF EXISTS names; DROP TABLE IF EXISTS parents; DROP TABLE IF EXISTS children; DROP TABLE IF EXISTS toys;
	DROP TABLE IF EXISTS pets; DROP TABLE IF EXISTS guards; DROP TABLE IF EXISTS audit;
	CREATE TABLE parents(id INTEGER PRIMARY KEY AUTOINCREMENT, -- a comment, with a (
		name TEXT COLLATE NOCASE UNIQUE CHECK (name != 'a,b?'), age TEXT, spare INT, "odd ""name" DEFAULT '@x',
		boss INT REFERENCES parents ON DELETE CASCADE, favourite INT REFERENCES children ON DELETE SET NULL,
		twice AS (id * 2) STORED, UNIQUE (spare, age));
	CREATE TABLE children(id INTEGER PRIMARY KEY, parent REFERENCES parents ON DELETE CASCADE);
	CREATE TABLE toys(name TEXT PRIMARY KEY, child REFERENCES children ON DELETE CASCADE) WITHOUT ROWID;
	CREATE TABLE pets(parent REFERENCES PARENTS(name) ON DELETE SET NULL);
	CREATE TABLE guards(parent REFERENCES parents ON DELETE RESTRICT, child REFERENCES children);
	CREATE TABLE audit(what);
	CREATE INDEX by_age ON parents(age DESC) WHERE age NOT NULL;
	CREATE INDEX by_boss ON parents(boss) -- a stored comment
;
	CREATE INDEX by_spare ON parents(spare + 1);
	CREATE VIEW names AS SELECT name FROM parents;
	INSERT INTO parents(id, name, age, boss, favourite) VALUES (1, 'ada', '36', 2, 1), (2, 'bob', '40', NULL, NULL), (9, 'gone', NULL, NULL, NULL);
	DELETE FROM parents WHERE id = 9;
	INSERT INTO children VALUES (1, 1), (2, 2); INSERT INTO toys VALUES ('ball', 1);
	INSERT INTO pets(rowid, parent) VALUES (7, 'ada'); INSERT INTO guards VALUES (1, 2);
	CREATE TRIGGER parent_added AFTER INSERT ON parents BEGIN INSERT INTO audit VALUES ('added'); END;
	CREATE TRIGGER child_deleted AFTER DELETE ON children BEGIN DELETE FROM guards; INSERT INTO audit VALUES ('deleted'); END;
	COMMIT; PRAGMA foreign_keys=ON`

type Parent struct {
	ID   uint
	Name string `gorm:"not null;default:none"`
	Age  int    `gorm:"check:adult,age >= 18"`
}

func familyState(t *testing.T, db *sql.DB) (state string) {
	for _, text := range []string{
		`SELECT id, name, age, "odd ""name", boss, favourite, twice FROM parents`, "SELECT * FROM children", "SELECT * FROM toys",
		"SELECT rowid, * FROM pets", "SELECT * FROM guards", "SELECT * FROM audit", "SELECT * FROM names", "PRAGMA foreign_keys",
		"SELECT count(*) FROM sqlite_schema WHERE name = 'by_boss'", "SELECT seq FROM sqlite_sequence WHERE name = 'parents'", "SELECT count(*) FROM parents WHERE name = 'ADA'",
		`SELECT "table", "from", on_delete FROM pragma_foreign_key_list('parents') ORDER BY 2`,
		"SELECT name, sql FROM sqlite_schema WHERE name IN ('by_age', 'parent_added', 'child_deleted') OR name LIKE 'lockstep%' ORDER BY 1",
	} {
		state += read(t, db, text) + "\n"
	}
	return state
}

func migrateParents(orm *gorm.DB) error {
	m := orm.Migrator()
	if err := m.AutoMigrate(&Parent{}); err != nil {
		return err
	}
	if err := m.DropColumn(&Parent{}, "spare"); err != nil {
		return err
	}
	return m.DropConstraint(&Parent{}, "adult")
}

type Racer struct {
	ID   uint
	Name string `gorm:"index"`
}

// wrappedPool hides the *sql.DB, so the migrator cannot turn foreign keys off.
type wrappedPool struct{ *sql.DB }

func TestSimMigrationsKeepEverything(t *testing.T) {
	db := open(t, "foreign_keys=on")
	db.SetMaxOpenConns(1)
	orm := openGorm(db)
	checkMigration(t, db, "alone", func() error { return migrateParents(orm) })
	// The simulator lets a transaction of up to 50 requests through, which is one rebuild.
	checkMigration(t, db, "in a transaction", func() error {
		err := lockstepgorm.RunTransaction(orm, func(tx *gorm.DB) error { return tx.Migrator().AlterColumn(&Parent{}, "Age") })
		return errors.Join(err, migrateParents(orm))
	})
}

func checkMigration(t *testing.T, db *sql.DB, name string, migrate func() error) {
	t.Helper()
	run(t, db, family)
	before := familyState(t, db)
	if err := migrate(); err != nil {
		t.Fatal(name, err)
	}
	if after := familyState(t, db); after != before {
		t.Fatalf("%s: the migration changed\n%s\ninto\n%s", name, before, after)
	}
	expect(t, db, "SELECT DISTINCT typeof(age) FROM parents", "integer")
	expect(t, db, "SELECT count(*) FROM sqlite_schema WHERE tbl_name = 'parents' AND (sql LIKE '%spare%' OR sql LIKE '%adult%')", "0")
	is(t, errorOf(db.Exec("INSERT INTO parents(name) VALUES('ADA')")), lockstep.ErrUnique)
	is(t, errorOf(db.Exec("INSERT INTO parents(name) VALUES('a,b?')")), lockstep.ErrCheck)
	is(t, errorOf(db.Exec("INSERT INTO parents(name) VALUES(NULL)")), lockstep.ErrNotNull)
}

func TestMigrationsThroughOtherPools(t *testing.T) {
	db := open(t, "foreign_keys=on")
	orm := openGorm(db)
	checkMigration(t, db, "transaction", func() error { return orm.Transaction(migrateParents) })
	checkMigration(t, db, "connection", func() error { return orm.Connection(migrateParents) })
	checkMigration(t, db, "prepared", func() error { return migrateParents(orm.Session(&gorm.Session{PrepareStmt: true})) })
	checkMigration(t, db, "wrapped", func() error { return migrateParents(openGorm(wrappedPool{db})) })
	checkMigration(t, db, "three at once", func() error {
		var group sync.WaitGroup
		errs := make([]error, 3)
		for i := range errs {
			group.Go(func() { errs[i] = orm.AutoMigrate(&Parent{}, &Racer{}) })
		}
		group.Wait()
		return errors.Join(append(errs, migrateParents(orm))...)
	})
}

func TestFailoverDuringAMigration(t *testing.T) {
	db := open(t, "foreign_keys=on")
	orm := openGorm(db)
	kills := 0
	ok(t, orm.Callback().Raw().After("gorm:raw").Register("kill", func(tx *gorm.DB) {
		if kills == 0 && strings.Contains(tx.Statement.SQL.String(), "DROP TABLE main.`parents`") {
			kills++
			control(t, "kill/leader")
		}
	}))
	checkMigration(t, db, "failover", func() error { return migrateParents(orm) })
	if control(t, "heal"); kills != 1 {
		t.Error("the leader was not killed")
	}
}

type Owner struct{ ID uint }

type Stray struct {
	ID      uint
	OwnerID uint
	Owner   Owner
}

func TestMigrationThatWouldDamageDataFails(t *testing.T) {
	db := open(t, "foreign_keys=on")
	orm := openGorm(db)
	run(t, db, family)
	run(t, db, "UPDATE parents SET age = 10 WHERE id = 2; CREATE TABLE owners(id INTEGER PRIMARY KEY); CREATE TABLE strays(id INTEGER PRIMARY KEY, owner_id integer); INSERT INTO strays VALUES(1, 9)")
	run(t, db, "CREATE VIEW doubled AS SELECT twice FROM parents; CREATE TRIGGER spared AFTER UPDATE ON parents BEGIN SELECT new.spare; END")
	defer db.Exec("DROP VIEW doubled")
	const schema = "SELECT sql FROM sqlite_schema ORDER BY name"
	before := familyState(t, db) + read(t, db, schema)
	fail := func(tx *gorm.DB) error {
		is(t, tx.Migrator().CreateConstraint(&Parent{}, "adult"), gorm.ErrCheckConstraintViolated)
		is(t, tx.AutoMigrate(&Stray{}), gorm.ErrForeignKeyViolated)
		says(t, tx.Migrator().DropColumn(&Parent{}, "name"), `foreign key of "pets"`)
		says(t, tx.Migrator().DropColumn(&Parent{}, "twice"), "view doubled")
		says(t, tx.Migrator().DropColumn(&Parent{}, "spare"), "trigger spared")
		says(t, tx.Migrator().DropColumn(&Parent{}, "id"), "foreign key")
		return nil
	}
	ok(t, fail(orm))
	ok(t, orm.Transaction(func(tx *gorm.DB) error {
		is(t, tx.Migrator().DropTable("parents"), gorm.ErrForeignKeyViolated)
		ok(t, fail(tx))
		is(t, tx.Exec("INSERT INTO children VALUES(3, 99)").Error, gorm.ErrForeignKeyViolated)
		return nil
	}))
	if after := familyState(t, db) + read(t, db, schema); after != before {
		t.Fatalf("failed migrations changed\n%s\ninto\n%s", before, after)
	}
}

func TestMigrationKeepsADeferredViolation(t *testing.T) {
	db := open(t, "foreign_keys=on")
	orm := openGorm(db)
	run(t, db, family+"; CREATE TABLE late(id PRIMARY KEY, other REFERENCES late DEFERRABLE INITIALLY DEFERRED)")
	defer db.Exec("DROP TABLE late")
	is(t, orm.Transaction(func(tx *gorm.DB) error {
		ok(t, tx.Exec("INSERT INTO late VALUES(1, 2)").Error)
		ok(t, migrateParents(tx))
		return nil
	}), gorm.ErrForeignKeyViolated)
	checkMigration(t, db, "with a deferred key", func() error { return orm.Transaction(migrateParents) })
}

func TestDropTableChangesNoOtherTable(t *testing.T) {
	db := open(t, "foreign_keys=on")
	orm := openGorm(db)
	run(t, db, family)
	ok(t, orm.Migrator().DropTable("parents"))
	expect(t, db, "SELECT (SELECT count(*) FROM children), (SELECT parent FROM pets), (SELECT count(*) FROM audit)", "2|ada|0")
	run(t, db, family)
	ok(t, orm.Transaction(func(tx *gorm.DB) error {
		return tx.Migrator().DropTable("guards", "toys", "pets", "children", "parents")
	}))
	expect(t, db, "SELECT count(*), ? FROM audit", "0|0", orm.Migrator().HasTable("parents"))
	run(t, db, "DROP VIEW names") // It would make ALTER TABLE fail in later tests.
}

type Gauge struct {
	ID    uint
	Level int `gorm:"not null;check:positive,level > 0"`
	Boss  int
	Since int `gorm:"check:past,since < julianday('now')"`
}

func TestNotNullAndChecksChangeInPlace(t *testing.T) {
	db := open(t, "foreign_keys=on")
	run(t, db, `CREATE TABLE gauges(id INTEGER PRIMARY KEY, level integer, since integer,
		boss integer REFERENCES gauges NOT DEFERRABLE NOT NULL); INSERT INTO gauges VALUES(1, 5, 0, 1)`)
	defer db.Exec("DROP TABLE gauges")
	orm, logged := openGorm(db), ""
	ok(t, orm.Callback().Raw().After("gorm:raw").Register("log", func(tx *gorm.DB) { logged += tx.Statement.SQL.String() }))
	m := orm.Migrator()
	ok(t, orm.Session(&gorm.Session{DryRun: true}).Migrator().AlterColumn(&Gauge{}, "Level"))
	expect(t, db, `SELECT "notnull" FROM pragma_table_info('gauges') WHERE name = 'level'`, "0")
	ok(t, errors.Join(m.AlterColumn(&Gauge{}, "Level"), m.CreateConstraint(&Gauge{}, "positive")))
	is(t, errorOf(db.Exec("UPDATE gauges SET level = NULL")), lockstep.ErrNotNull)
	is(t, errorOf(db.Exec("UPDATE gauges SET level = 0")), lockstep.ErrCheck)
	ok(t, m.DropConstraint(&Gauge{}, "positive"))
	run(t, db, "UPDATE gauges SET level = 0")
	if !strings.Contains(logged, "SET NOT NULL") || strings.Contains(logged, "DROP TABLE") {
		t.Errorf("the dry run and the changes in place have run: %s", logged)
	}

	// ALTER TABLE would get these two wrong.
	ok(t, m.AlterColumn(&Gauge{}, "Boss"))
	run(t, db, "UPDATE gauges SET boss = NULL")
	says(t, m.CreateConstraint(&Gauge{}, "past"), "non-deterministic")
}
