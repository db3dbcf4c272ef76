// Three goroutines register the same e-mail addresses with GORM.
//
// Bug: each checks that an address is free and then inserts it, so two can both find it free.
// Correction, with --fixed: the check and the insert are one transaction.
package main

import (
	"log"
	"os"
	"slices"
	"sync"

	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"lockstep/lockstepgorm"
)

type User struct {
	ID    int64
	Email string
}

var emails = []string{"a@example.com", "b@example.com"}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func register(db *gorm.DB, email string) error {
	var count int64
	err := db.Model(&User{}).Where("email = ?", email).Count(&count).Error
	if err != nil || count > 0 {
		return err
	}
	return db.Create(&User{Email: email}).Error
}

func main() {
	log.SetFlags(0)
	fixed := slices.Contains(os.Args, "--fixed")
	db, err := gorm.Open(lockstepgorm.Open(os.Getenv("LOCKSTEP_URLS")),
		&gorm.Config{Logger: logger.Discard, SkipDefaultTransaction: true})
	must(err)
	must(db.Exec("CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT)").Error)

	var workers sync.WaitGroup
	for range 3 {
		workers.Go(func() {
			for _, email := range emails {
				if fixed {
					must(lockstepgorm.RunTransaction(db, func(tx *gorm.DB) error { return register(tx, email) }))
				} else {
					must(register(db, email))
				}
			}
		})
	}
	workers.Wait()

	var users int64
	must(db.Model(&User{}).Count(&users).Error)
	if users != int64(len(emails)) {
		log.Fatalf("%d addresses belong to %d users", len(emails), users)
	}
}
