//go:build !native

package main

import (
	"database/sql"
	"log"

	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

type event struct {
	ID     int64
	Worker string
	Seq    int64
}

type counter struct {
	Worker string `gorm:"primaryKey"`
	N      int64
}

type gormWriter struct{ orm *gorm.DB }

func newGormWriter(db *sql.DB) writer {
	orm, err := gorm.Open(sqlite.New(sqlite.Config{Conn: db}), &gorm.Config{Logger: logger.Discard})
	if err != nil {
		log.Fatal(err)
	}
	return gormWriter{orm}
}

func (w gormWriter) autocommit(worker string, seq int64) (int64, error) {
	row := event{Worker: worker, Seq: seq}
	err := w.orm.Session(&gorm.Session{SkipDefaultTransaction: true}).Create(&row).Error
	return row.ID, err
}

func (w gormWriter) transact(worker string, seq int64) (int64, error) {
	row := event{Worker: worker, Seq: seq}
	err := w.orm.Transaction(func(tx *gorm.DB) error {
		own := counter{Worker: worker}
		if err := tx.First(&own).Error; err != nil {
			return err
		}
		think()
		if err := tx.Create(&row).Error; err != nil {
			return err
		}
		think()
		return tx.Model(&own).Update("n", own.N+1).Error
	})
	return row.ID, err
}
