module lockstep/drivertests

go 1.27

require (
	github.com/mattn/go-sqlite3 v1.14.58
	gorm.io/driver/sqlite v1.6.0
	gorm.io/gorm v1.31.2
	lockstep v0.0.0
)

require (
	github.com/jinzhu/inflection v1.0.0 // indirect
	github.com/jinzhu/now v1.1.5 // indirect
	golang.org/x/text v0.45.0 // indirect
)

replace lockstep => ../../../../clients/go
