// A JSON reader that needs no reflection and does not copy keys.

package lockstep

import (
	"bytes"
	"encoding/json"
	"fmt"
)

const jsonDepthMax = 64

// jsonReader keeps its first error, after which every loop over members or elements ends.
type jsonReader struct {
	data []byte
	at   int
	err  error
}

func (r *jsonReader) fail() {
	if r.err == nil {
		r.err = fmt.Errorf("the response is not valid Hrana at byte %d of %d", r.at, len(r.data))
	}
	r.at = len(r.data)
}

// peek returns the next byte that is not white space, or 0 at the end.
func (r *jsonReader) peek() byte {
	for ; r.at < len(r.data); r.at++ {
		if b := r.data[r.at]; b != ' ' && b != '\n' && b != '\r' && b != '\t' {
			return b
		}
	}
	return 0
}

func (r *jsonReader) accept(b byte) bool {
	if r.peek() != b {
		return false
	}
	r.at++
	return true
}

func (r *jsonReader) expect(b byte) {
	if !r.accept(b) {
		r.fail()
	}
}

// null reads a null, if that is the next value.
func (r *jsonReader) null() bool {
	if r.peek() != 'n' {
		return false
	}
	if string(r.literal()) != "null" {
		r.fail()
	}
	return true
}

// members yields the keys of an object. The loop's body must read the value.
func (r *jsonReader) members(yield func(key []byte) bool) {
	if r.expect('{'); r.accept('}') {
		return
	}
	for more := true; more; more = r.accept(',') {
		key := r.text()
		if r.expect(':'); r.err != nil || !yield(key) {
			return
		}
	}
	r.expect('}')
}

// elements yields once for each element of an array. The loop's body must read the element.
func (r *jsonReader) elements(yield func() bool) {
	if r.expect('['); r.accept(']') {
		return
	}
	for more := true; more; more = r.accept(',') {
		if r.err != nil || !yield() {
			return
		}
	}
	r.expect(']')
}

// text reads a string. The result may share memory with the input.
func (r *jsonReader) text() []byte {
	r.expect('"')
	start, hasEscapes := r.at, false
	for i := start; i < len(r.data); i++ {
		switch r.data[i] {
		case '\\':
			hasEscapes = true
			i++
		case '"':
			if r.at = i + 1; !hasEscapes {
				return r.data[start:i]
			}
			var unescaped string
			if json.Unmarshal(r.data[start-1:r.at], &unescaped) != nil {
				r.fail()
			}
			return []byte(unescaped)
		}
	}
	r.fail()
	return nil
}

// literal reads a number, true, false or null. The caller checks the spelling.
func (r *jsonReader) literal() []byte {
	r.peek()
	length := bytes.IndexAny(r.data[r.at:], ",]} \n\r\t")
	if length <= 0 {
		r.fail()
		return nil
	}
	r.at += length
	return r.data[r.at-length : r.at]
}

// scalar reads a string or a literal.
func (r *jsonReader) scalar() []byte {
	if r.peek() == '"' {
		return r.text()
	}
	return r.literal()
}

func (r *jsonReader) skip() { r.skipNested(0) }

func (r *jsonReader) skipNested(depth int) {
	switch next := r.peek(); {
	case depth > jsonDepthMax:
		r.fail()
	case next == '{':
		for range r.members {
			r.skipNested(depth + 1)
		}
	case next == '[':
		for range r.elements {
			r.skipNested(depth + 1)
		}
	default:
		r.scalar()
	}
}
