// GORM with its standard SQLite dialector, on a connection of libsql-client-go.
package clients

import (
	"errors"
	"strings"
	"testing"

	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

type Author struct {
	gorm.Model
	Name  string `gorm:"uniqueIndex"`
	Books []Book
	Tags  []Tag `gorm:"many2many:author_tags"`
}

type Book struct {
	ID       uint
	AuthorID uint
	Title    string
	Cover    []byte
}

type Tag struct {
	ID   uint
	Name string
}

// RevisedBook changes a column of Book, so GORM has to rebuild the table.
type RevisedBook struct {
	ID       uint
	AuthorID uint
	Title    string `gorm:"not null;default:untitled"`
	Cover    []byte
	Pages    int
}

func (RevisedBook) TableName() string { return "books" }

func openGorm(t *testing.T) *gorm.DB {
	t.Helper()
	conn := open(t, "author_tags", "books", "tags", "authors")
	db, err := gorm.Open(sqlite.New(sqlite.Config{Conn: conn}), &gorm.Config{Logger: logger.Discard})
	check(t, err)
	check(t, db.AutoMigrate(&Author{}, &Book{}, &Tag{}))
	return db
}

func authorNames(t *testing.T, db *gorm.DB) string {
	t.Helper()
	var names []string
	check(t, db.Model(&Author{}).Order("name").Pluck("name", &names).Error)
	return strings.Join(names, " ")
}

func TestGormCreatesAndLoadsAssociations(t *testing.T) {
	db := openGorm(t)
	created := Author{Name: "a", Books: []Book{{Title: "x", Cover: []byte{0, 255}}, {Title: "y"}}, Tags: []Tag{{Name: "t"}}}
	check(t, db.Create(&created).Error)
	check(t, db.Model(&created).Association("Tags").Append(&Tag{Name: "u"}))
	var loaded Author
	check(t, db.Preload("Books").Preload("Tags").First(&loaded, created.ID).Error)
	expect(t, "books", len(loaded.Books), 2)
	expect(t, "tags", len(loaded.Tags), 2)
	expect(t, "cover", string(loaded.Books[0].Cover), "\x00\xff")
	expect(t, "creation time is kept", loaded.CreatedAt.Equal(created.CreatedAt), true)
	expectError(t, db.Create(&Author{Name: "a"}).Error, "UNIQUE constraint failed")
	expect(t, "deleted rows", db.Delete(&loaded).RowsAffected, 1)
	expect(t, "authors", authorNames(t, db), "")
}

func TestGormMigratesATableWithRows(t *testing.T) {
	db := openGorm(t)
	check(t, db.Create(&Author{Name: "a", Books: []Book{{Title: "x"}}}).Error)
	check(t, db.AutoMigrate(&Author{}, &Book{}, &Tag{}))
	check(t, db.AutoMigrate(&RevisedBook{}))
	check(t, db.Migrator().DropColumn(&RevisedBook{}, "Cover"))
	expect(t, "has pages", db.Migrator().HasColumn(&RevisedBook{}, "Pages"), true)
	expect(t, "has cover", db.Migrator().HasColumn(&RevisedBook{}, "Cover"), false)
	var book RevisedBook
	check(t, db.First(&book).Error)
	expect(t, "title", book.Title, "x")
	expectError(t, db.Exec("UPDATE books SET title = NULL").Error, "NOT NULL constraint failed")
}

type Shelf struct {
	ID    uint
	Label string
	Boxes []Box `gorm:"constraint:OnDelete:CASCADE"`
}

type Box struct {
	ID      uint
	ShelfID uint
}

type RevisedShelf struct {
	ID    uint
	Label string `gorm:"not null;default:none"`
}

func (RevisedShelf) TableName() string { return "shelves" }

// GORM turns foreign keys off before it rebuilds a table, so its migration must stay on one stream.
func TestGormKeepsChildRowsWhenItMigratesOnOneConnection(t *testing.T) {
	conn := open(t, "boxes", "shelves")
	db, err := gorm.Open(sqlite.New(sqlite.Config{Conn: conn}), &gorm.Config{Logger: logger.Discard})
	check(t, err)
	check(t, db.AutoMigrate(&Shelf{}, &Box{}))
	check(t, db.Create(&Shelf{Label: "a", Boxes: []Box{{}, {}}}).Error)
	var enforced, boxes int64
	check(t, db.Connection(func(c *gorm.DB) error {
		c = c.Session(&gorm.Session{NewDB: true})
		check(t, c.Exec("PRAGMA foreign_keys = ON").Error) // As on a node that runs with -fk.
		check(t, c.AutoMigrate(&RevisedShelf{}))
		return c.Raw("PRAGMA foreign_keys").Scan(&enforced).Error
	}))
	check(t, db.Model(&Box{}).Count(&boxes).Error)
	expect(t, "foreign keys are enforced again", enforced, int64(1))
	expect(t, "boxes", boxes, int64(2))
	expectError(t, db.Exec("UPDATE shelves SET label = NULL").Error, "NOT NULL constraint failed")
}

func TestGormRollsBackNestedTransactions(t *testing.T) {
	db := openGorm(t)
	refused := errors.New("refused")
	create := func(name string, outcome error) func(*gorm.DB) error {
		return func(tx *gorm.DB) error {
			check(t, tx.Create(&Author{Name: name}).Error)
			return outcome
		}
	}
	check(t, db.Transaction(func(tx *gorm.DB) error {
		check(t, tx.Create(&Author{Name: "outer"}).Error)
		expect(t, "inner error", tx.Transaction(create("undone", refused)), refused)
		return tx.Transaction(create("inner", nil))
	}))
	expect(t, "outer error", db.Transaction(func(tx *gorm.DB) error {
		check(t, tx.Transaction(create("undone with its parent", nil)))
		return refused
	}), refused)
	expect(t, "authors", authorNames(t, db), "inner outer")
}
