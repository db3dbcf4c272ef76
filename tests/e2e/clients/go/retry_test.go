// The retry functions, and GORM's objects and locks under contention.

package drivertests

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"gorm.io/gorm"
	"gorm.io/gorm/clause"

	"lockstep"
	"lockstep/lockstepgorm"
)

type Order struct {
	ID       uint
	Customer string
	Items    []Item
	Gifts    []*Gift
}

type Item struct {
	ID, OrderID uint
	Name        string
}

type Gift struct{ ID, OrderID uint }

func openShop(t *testing.T) (*gorm.DB, *sql.DB, *proxy) {
	db, p := openProxied(t)
	orm := openGorm(db)
	ok(t, orm.Migrator().DropTable(&Item{}, &Gift{}, &Order{}))
	ok(t, orm.AutoMigrate(&Order{}, &Item{}, &Gift{}))
	return orm, open(t), p
}

func TestRetryDoesNotOverwriteAnotherRow(t *testing.T) {
	orm, other, p := openShop(t)
	for name, retry := range map[string]func(func(*gorm.DB) error) error{
		"RunTransaction": func(work func(*gorm.DB) error) error { return lockstepgorm.RunTransaction(orm, work) },
		"Retry": func(work func(*gorm.DB) error) error {
			return lockstep.Retry(ctx, func() error { return orm.Transaction(work) })
		},
	} {
		run(t, other, "DELETE FROM items; DELETE FROM orders; DELETE FROM sqlite_sequence WHERE name IN ('items', 'orders')")
		order := Order{Customer: name, Items: []Item{{Name: "new"}}}
		given, attempts := Item{ID: 40, Name: "given"}, 0
		p.arm(refuse, "COMMIT", 1)
		ok(t, retry(func(tx *gorm.DB) error {
			if attempts++; attempts == 2 {
				run(t, other, "INSERT INTO orders(customer) VALUES('other'); INSERT INTO items(order_id, name) VALUES(1, 'theirs')")
			}
			return errors.Join(tx.Save(&order).Error, tx.Create(&given).Error)
		}))
		expect(t, other, "SELECT id, customer FROM orders", "1|other 2|"+name)
		expect(t, other, "SELECT id, order_id, name FROM items", "1|1|theirs 2|2|new 40|0|given")
		if order.ID != 2 || order.Items[0].ID != 2 {
			t.Errorf("%s left the object %+v", name, order)
		}
	}
}

func TestOnlyAFailedAttemptLosesItsKeys(t *testing.T) {
	orm, _, p := openShop(t)
	order, row := Order{}, map[string]any{"name": "map"}
	insert := func(tx *gorm.DB) error {
		return errors.Join(tx.Create(&order).Error, tx.Model(&Item{}).Create(row).Error)
	}
	refused := errors.New("refused")
	is(t, lockstepgorm.RunTransaction(orm, func(tx *gorm.DB) error { return errors.Join(insert(tx), refused) }), refused)
	if order.ID != 0 || len(row) != 1 {
		t.Errorf("after a rollback: %+v and %v", order, row)
	}
	p.arm(holdResponse, "COMMIT", 1)
	cancelled, cancel := context.WithCancel(ctx)
	go func() { <-p.held; cancel() }()
	is(t, lockstepgorm.RunTransaction(orm.WithContext(cancelled), insert), lockstep.ErrOutcomeUnknown)
	if order.ID != 1 {
		t.Errorf("after an unknown outcome: %+v", order)
	}
}

func TestLeftoversOfAppendAreRefused(t *testing.T) {
	orm, other, p := openShop(t)
	run(t, other, "INSERT INTO orders(id) VALUES(1)")
	outer, item, gift := Order{ID: 1}, Item{Name: "outer"}, Gift{}
	for _, work := range []func(*gorm.DB) error{
		func(tx *gorm.DB) error { return tx.Model(&Order{ID: 1}).Association("Items").Append(&item) },
		func(tx *gorm.DB) error { return tx.Model(&outer).Association("Gifts").Append(&gift) },
	} {
		p.arm(refuse, "COMMIT", 1)
		says(t, lockstepgorm.RunTransaction(orm, work), "left over from a failed attempt")
	}
	p.arm(refuse, "COMMIT", 1)
	ok(t, lockstepgorm.RunTransaction(orm, func(tx *gorm.DB) error {
		order := Order{Items: []Item{{Name: "inner"}}}
		return errors.Join(tx.Create(&order).Error, tx.Save(&order).Error)
	}))
	expect(t, other, "SELECT name, (SELECT count(*) FROM gifts) FROM items", "inner|0")

	p.arm(refuse, "COMMIT", 1)
	attempts := 0
	ok(t, lockstepgorm.RunTransaction(orm, func(tx *gorm.DB) error {
		if attempts++; attempts == 2 { // This row equals the lost one, but is no leftover.
			run(t, other, "INSERT INTO gifts(order_id) VALUES(1)")
		}
		var order Order
		return errors.Join(tx.Preload("Gifts").First(&order, 1).Error, tx.Model(&order).Association("Gifts").Append(&Gift{}))
	}))
	expect(t, other, "SELECT id, order_id FROM gifts", "1|1 2|1")
}

func TestSeventhAttemptIsExclusive(t *testing.T) {
	db, p := openProxied(t)
	other := open(t)
	run(t, other, "CREATE TABLE starved(n); INSERT INTO starved VALUES(0)")
	for _, retry := range []func(func(session) error) error{
		func(work func(session) error) error {
			return lockstep.RunTransaction(ctx, db, nil, func(tx *sql.Tx) error { return work(tx) })
		},
		func(work func(session) error) error {
			return lockstepgorm.RunTransaction(openGorm(db), func(tx *gorm.DB) error { return work(tx.Statement.ConnPool) })
		},
		func(work func(session) error) error {
			return lockstep.Retry(ctx, func() error {
				return openGorm(db).Transaction(func(tx *gorm.DB) error { return work(tx.Statement.ConnPool) })
			})
		},
		func(work func(session) error) error {
			return lockstep.Retry(ctx, func() error {
				conn := must(db.Conn(ctx))
				defer conn.Close()
				run(t, conn, "BEGIN")
				if err := work(conn); err != nil {
					return err
				}
				return errorOf(conn.ExecContext(ctx, "COMMIT"))
			})
		},
	} {
		p.arm(none, "", 0)
		attempts := 0
		ok(t, retry(func(tx session) error {
			read(t, tx, "SELECT n FROM starved")
			if attempts++; len(p.seen("BEGIN exclusive")) == 0 && attempts < 20 {
				run(t, other, "UPDATE starved SET n = n + 1")
			}
			return errorOf(tx.ExecContext(ctx, "UPDATE starved SET n = n + 1"))
		}))
		if attempts != 7 {
			t.Errorf("it took %d attempts", attempts)
		}
	}
}

func TestExclusiveOnRequest(t *testing.T) {
	for option, options := range map[string]*sql.TxOptions{"txlock=exclusive": nil, "txlock=deferred": {Isolation: lockstep.LevelExclusive}} {
		db, p := openProxied(t, option)
		ok(t, lockstep.RunTransaction(ctx, db, options, func(*sql.Tx) error { return nil }))
		ok(t, lockstepgorm.RunTransaction(openGorm(db), func(*gorm.DB) error { return nil }, options))
		if sent := len(p.seen("BEGIN exclusive")); sent < 2 {
			t.Errorf("with %s, %d of 2 transactions were exclusive", option, sent)
		}
	}
}

func TestForUpdateTakesTheWriter(t *testing.T) {
	db := open(t)
	run(t, db, "CREATE TABLE locked(n); INSERT INTO locked VALUES(0)")
	orm := openGorm(db)
	lock := func(tx *gorm.DB, options string) *gorm.DB {
		return tx.Table("locked").Select("n").Clauses(clause.Locking{Strength: "UPDATE", Options: options})
	}
	var workers sync.WaitGroup
	for worker := range 4 {
		workers.Go(func() {
			for range 5 {
				if err := orm.Transaction(func(tx *gorm.DB) (err error) {
					var n int
					if worker%2 == 0 {
						err = lock(tx, "").Find(&n).Error
					} else {
						err = lock(tx, "").Row().Scan(&n)
					}
					time.Sleep(5 * time.Millisecond)
					return errors.Join(err, tx.Exec("UPDATE locked SET n = ?", n+1).Error)
				}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	workers.Wait()

	holder := must(db.Begin())
	defer holder.Rollback()
	run(t, holder, "DELETE FROM locked")
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	check := func(tx *gorm.DB, options string) (err error) {
		var n int
		if err = lock(tx.WithContext(limited), options).Find(&n).Error; err == nil && n != 20 {
			return fmt.Errorf("read %d", n)
		}
		return err
	}
	ok(t, check(orm, ""))
	ok(t, orm.Transaction(func(tx *gorm.DB) error { return errors.Join(check(tx, "NOWAIT"), check(tx, "SKIP LOCKED")) }))
	ok(t, orm.Transaction(func(tx *gorm.DB) error { return check(tx, "") }, &sql.TxOptions{ReadOnly: true}))
	ok(t, holder.Rollback())
	ok(t, openGorm(open(t, "user=reader")).Transaction(func(tx *gorm.DB) error { return check(tx, "") }))
	ok(t, openGorm(open(t, "query_only=on")).Transaction(func(tx *gorm.DB) error { return check(tx, "") }))
}
