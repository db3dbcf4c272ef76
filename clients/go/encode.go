// Writes the JSON of Hrana requests.

package lockstep

import (
	"database/sql/driver"
	"encoding/base64"
	"math"
	"strconv"
	"time"
	"unicode/utf8"
)

// appendBaton begins a body. The result of appendRequests completes it.
func appendBaton(out []byte, baton string) []byte {
	if baton == "" {
		return append(out, `{"requests":[`...)
	}
	return append(appendString(append(out, `{"baton":`...), baton), `,"requests":[`...)
}

// appendRequests runs each statement only if the one before it has succeeded, and then asks whether
// a transaction is open.
func appendRequests(out []byte, statements []statement, wantsRows bool) []byte {
	switch len(statements) {
	case 0:
	case 1:
		out = append(appendStatement(append(out, `{"type":"execute",`...), &statements[0], wantsRows), "},"...)
	default:
		out = append(out, `{"type":"batch","batch":{"steps":[{`...)
		for i := range statements {
			if i > 0 {
				out = append(out, `},{"condition":{"type":"ok","step":`...)
				out = append(strconv.AppendInt(out, int64(i-1), 10), "},"...)
			}
			out = appendStatement(out, &statements[i], wantsRows && i == len(statements)-1)
		}
		out = append(out, "}]}},"...)
	}
	return append(out, `{"type":"get_autocommit"}]}`...)
}

func appendStatement(out []byte, s *statement, wantsRows bool) []byte {
	out = appendString(append(out, `"stmt":{"sql":`...), s.sql)
	if !wantsRows {
		out = append(out, `,"want_rows":false`...)
	}
	if len(s.args) > 0 {
		out = append(out, `,"args":[`...)
		for _, arg := range s.args {
			out = append(appendValue(out, arg.Value), ',')
		}
		out[len(out)-1] = ']'
	}
	return append(out, '}')
}

// appendValue takes the types that checkValue accepts. As in SQLite, NaN becomes NULL.
func appendValue(out []byte, value driver.Value) []byte {
	switch value := value.(type) {
	case int64:
		return append(strconv.AppendInt(append(out, `{"type":"integer","value":"`...), value, 10), `"}`...)
	case string:
		if !utf8.ValidString(value) {
			return append(base64.RawStdEncoding.AppendEncode(append(out, `{"type":"text","base64":"`...), []byte(value)), `"}`...)
		}
		return append(appendString(append(out, `{"type":"text","value":`...), value), '}')
	case bool:
		if value {
			return appendValue(out, int64(1))
		}
		return appendValue(out, int64(0))
	case time.Time:
		return append(value.AppendFormat(append(out, `{"type":"text","value":"`...), timeLayouts[0]), `"}`...)
	case []byte:
		if value != nil {
			return append(base64.StdEncoding.AppendEncode(append(out, `{"type":"blob","base64":"`...), value), `"}`...)
		}
	case float64:
		if !math.IsNaN(value) {
			return append(appendFloat(append(out, `{"type":"float","value":`...), value), '}')
		}
	}
	return append(out, `{"type":"null"}`...)
}

func appendFloat(out []byte, value float64) []byte {
	switch {
	case math.IsInf(value, 1):
		return append(out, "1e999"...)
	case math.IsInf(value, -1):
		return append(out, "-1e999"...)
	}
	return strconv.AppendFloat(out, value, 'e', -1, 64)
}

// appendString needs valid UTF-8.
func appendString(out []byte, text string) []byte {
	const hex = "0123456789abcdef"
	out = append(out, '"')
	copied := 0
	for i := range len(text) {
		b := text[i]
		if b >= ' ' && b != '"' && b != '\\' {
			continue
		}
		out, copied = append(out, text[copied:i]...), i+1
		if b >= ' ' {
			out = append(out, '\\', b)
		} else {
			out = append(out, '\\', 'u', '0', '0', hex[b>>4], hex[b&15])
		}
	}
	return append(append(out, text[copied:]...), '"')
}

// encodedSize estimates the bytes of a statement in a request. Escapes can multiply it by six.
func (s *statement) encodedSize() int {
	size := len(s.sql) + 80
	for _, arg := range s.args {
		size += 48
		switch value := arg.Value.(type) {
		case string:
			size += len(value)
		case []byte:
			size += len(value) / 3 * 4
		}
	}
	return size
}
