// The rows of a query. Times and booleans are converted by the declared type of their column, in
// the same way as by mattn/go-sqlite3, so that files written through that driver read the same.

package lockstep

import (
	"database/sql"
	"database/sql/driver"
	"io"
	"reflect"
	"strings"
	"time"

	"lockstep/internal/sqltext"
)

// timeLayouts are the forms of a stored time, with a space in place of a T. The driver writes the first.
var timeLayouts = []string{
	"2006-01-02 15:04:05.999999999-07:00", time.DateTime, "2006-01-02 15:04", time.DateOnly,
	"2006-01-02 15:04:05 -0700 MST", // Go's Time.String, which some other drivers store.
}

// A stored integer above this is a time in milliseconds instead of seconds.
const unixSecondsMax = 1e12

type rows struct {
	table
	location *time.Location
	current  []driver.Value // The cells that Next returns first.
	buffer   []driver.Value // Holds the cells of one part.
}

func (r *rows) Columns() []string { return r.names }

func (r *rows) Close() error {
	r.parts.close()
	r.parts = nil
	return nil
}

// refill takes the cells of the next part, and after the last part those of the response itself.
func (r *rows) refill() error {
	for r.parts != nil && len(r.current) == 0 {
		part, err := r.parts.next()
		if err == io.EOF {
			r.Close()
			break
		}
		if err == nil {
			r.buffer, err = decodePart(r.buffer[:0], part, len(r.types))
		}
		if err != nil {
			return err
		}
		r.current = r.buffer
	}
	if len(r.current) == 0 {
		r.current, r.cells = r.cells, nil
	}
	if len(r.current) == 0 {
		return io.EOF
	}
	return nil
}

func (r *rows) Next(row []driver.Value) error {
	if len(r.current) == 0 {
		if err := r.refill(); err != nil {
			return err
		}
	}
	for i, declared := range r.types {
		row[i] = r.current[i]
		if number, ok := row[i].(int64); ok && sqltext.SameName(declared, "boolean") {
			row[i] = number != 0
		} else if isTimeType(declared) {
			row[i] = r.asTime(row[i])
		}
	}
	r.current = r.current[len(r.types):]
	return nil
}

func isTimeType(declared string) bool {
	return sqltext.Token{Text: declared}.Is("datetime", "timestamp", "date")
}

// asTime leaves a value that is not a time as it is, so that it is not mistaken for the zero time.
func (r *rows) asTime(value driver.Value) driver.Value {
	var moment time.Time
	switch stored := value.(type) {
	case int64:
		if moment = time.Unix(stored, 0).UTC(); stored > unixSecondsMax || stored < -unixSecondsMax {
			moment = time.UnixMilli(stored).UTC()
		}
	case string:
		var ok bool
		if moment, ok = parseTime(stored); !ok {
			return value
		}
	default:
		return value
	}
	if r.location != nil {
		return moment.In(r.location)
	}
	return moment
}

// parseTime reads an empty text as the zero time.
func parseTime(text string) (time.Time, bool) {
	text, _, _ = strings.Cut(strings.TrimSuffix(text, "Z"), " m=")
	if date := len(time.DateOnly); len(text) > date && text[date] == 'T' {
		text = text[:date] + " " + text[date+1:]
	}
	for _, layout := range timeLayouts {
		if moment, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return moment, true
		}
	}
	return time.Time{}, text == ""
}

// ColumnTypeDatabaseTypeName returns the declared type, which is empty for an expression.
func (r *rows) ColumnTypeDatabaseTypeName(column int) string { return r.types[column] }

// ColumnTypeNullable is true for every column, as with SQLite's drivers, because a result does not tell.
func (r *rows) ColumnTypeNullable(int) (nullable, ok bool) { return true, true }

// ColumnTypeScanType follows SQLite's rules for the affinity of a column.
func (r *rows) ColumnTypeScanType(column int) reflect.Type {
	declared := strings.ToLower(r.types[column])
	has := func(part string) bool { return strings.Contains(declared, part) }
	switch {
	case isTimeType(declared):
		return reflect.TypeFor[sql.NullTime]()
	case declared == "boolean":
		return reflect.TypeFor[sql.NullBool]()
	case has("int"):
		return reflect.TypeFor[sql.NullInt64]()
	case has("char") || has("clob") || has("text"):
		return reflect.TypeFor[sql.NullString]()
	case has("blob"):
		return reflect.TypeFor[[]byte]()
	case has("real") || has("floa") || has("doub") || has("numeric") || has("decimal"):
		return reflect.TypeFor[sql.NullFloat64]()
	}
	return reflect.TypeFor[any]()
}
