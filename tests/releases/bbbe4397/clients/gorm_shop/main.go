// A GORM program for release 0.5.0, with migrations, transactions and foreign keys.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"

	"gorm.io/gorm"
	"gorm.io/gorm/logger"
	"lockstep/lockstepgorm"
)

type User struct {
	ID    uint
	Name  string
	Notes []Note `gorm:"constraint:OnDelete:CASCADE"`
}

type Note struct {
	ID     uint
	UserID uint
}

// UniqueUser is the next version of User. Its new constraint needs a rebuild of the table.
type UniqueUser struct {
	ID   uint
	Name string `gorm:"unique"`
}

func (UniqueUser) TableName() string { return "users" }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	db, err := gorm.Open(lockstepgorm.Open(os.Args[1]+"?foreign_keys=on"),
		&gorm.Config{TranslateError: true, Logger: logger.Discard})
	check(err)
	show := func(fact string) {
		var names []string
		var notes int64
		check(db.Model(&User{}).Order("id").Pluck("name", &names).Error)
		check(db.Model(&Note{}).Count(&notes).Error)
		fmt.Printf("%s: users %v, %d notes\n", fact, names, notes)
	}
	cancelled := errors.New("cancelled")

	check(db.AutoMigrate(&User{}, &Note{}))
	ada := User{Name: "ada", Notes: []Note{{}, {}}}
	check(lockstepgorm.RunTransaction(db, func(tx *gorm.DB) error { return tx.Create(&ada).Error }))
	check(db.AutoMigrate(&UniqueUser{}))
	show("after a rebuild")
	fmt.Println("a duplicate is refused:", errors.Is(db.Create(&User{Name: "ada"}).Error, gorm.ErrDuplicatedKey))
	fmt.Println("an orphan is refused:", errors.Is(db.Create(&Note{UserID: 99}).Error, gorm.ErrForeignKeyViolated))

	fmt.Println("a DROP ends with:", db.Transaction(func(tx *gorm.DB) error {
		check(tx.Migrator().DropTable(&Note{}))
		return cancelled
	}))
	show("after its rollback")
	check(db.Transaction(func(tx *gorm.DB) error {
		fmt.Println("a savepoint ends with:", tx.Transaction(func(inner *gorm.DB) error {
			check(inner.Create(&User{Name: "undone"}).Error)
			return cancelled
		}))
		return tx.Create(&User{Name: "grace"}).Error
	}))
	show("after its transaction")
	check(db.Delete(&ada).Error)
	show("after a cascade")
}
