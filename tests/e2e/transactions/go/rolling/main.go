// Command rolling is the application of ../../rolling_restart_test: GORM without any retry code.
//
//	rolling URL
//
// Each client works on its own account, so no two transactions conflict. The program runs until its
// input ends, and then prints the number of rows that it has added to the table entries. The first
// error or wrong result ends it with exit code 1.
package main

import (
	"database/sql"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	_ "github.com/tursodatabase/libsql-client-go/libsql"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

const (
	clients = 6
	pause   = 5 * time.Millisecond
)

type Account struct {
	ID      uint
	Balance int64
}

type Entry struct {
	ID        uint
	AccountID uint `gorm:"index"`
}

func must(what string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", what, err)
	}
}

func deposit(tx *gorm.DB, id uint) error {
	var account Account
	if err := tx.First(&account, id).Error; err != nil {
		return err
	}
	time.Sleep(pause)
	if err := tx.Create(&Entry{AccountID: id}).Error; err != nil {
		return err
	}
	time.Sleep(pause)
	return tx.Model(&account).Update("balance", account.Balance+1).Error
}

// runClient alternates transactions, autocommit writes and reads. It returns the number of deposits.
func runClient(db *gorm.DB, isOver *atomic.Bool) (deposits int64) {
	var account Account
	must("creating an account", db.Create(&account).Error)
	for ; !isOver.Load(); deposits++ {
		must("transaction", db.Transaction(func(tx *gorm.DB) error { return deposit(tx, account.ID) }))
		must("autocommit write", db.Exec("UPDATE accounts SET balance = balance + 1 WHERE id = ?", account.ID).Error)
		must("read", db.First(&account).Error)
		if want := 2 * (deposits + 1); account.Balance != want {
			log.Fatalf("WRONG DATA: account %d has a balance of %d instead of %d", account.ID, account.Balance, want)
		}
	}
	return deposits
}

func main() {
	log.SetFlags(log.Lmicroseconds)
	if len(os.Args) != 2 {
		log.Fatal("usage: rolling URL")
	}
	conn, err := sql.Open("libsql", os.Args[1])
	must("opening the pool", err)
	db, err := gorm.Open(sqlite.New(sqlite.Config{Conn: conn}), &gorm.Config{Logger: logger.Discard})
	must("connecting", err)
	must("migration", db.AutoMigrate(&Account{}, &Entry{}))

	var isOver atomic.Bool
	var entries atomic.Int64
	var group sync.WaitGroup
	for range clients {
		group.Go(func() { entries.Add(runClient(db, &isOver)) })
	}
	_, err = io.Copy(io.Discard, os.Stdin)
	must("reading the input", err)
	isOver.Store(true)
	group.Wait()
	fmt.Println(entries.Load())
}
