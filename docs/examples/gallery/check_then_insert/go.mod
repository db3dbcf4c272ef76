module check_then_insert

go 1.27

require (
	gorm.io/gorm v1.31.2
	lockstep v0.0.0
)

require (
	github.com/jinzhu/inflection v1.0.0 // indirect
	github.com/jinzhu/now v1.1.5 // indirect
	golang.org/x/text v0.45.0 // indirect
)

replace lockstep => ../../../../clients/go
