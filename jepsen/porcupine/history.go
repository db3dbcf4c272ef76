// What lockstep-check writes (docs/testing/checker.md, jsonl): one JSON object a line, whole operations.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math"
)

// value is nil where the key is absent.
type value = *string

// access is one step of a transaction: what (read, write, skip, append, list), key, value. A list is
// its elements.
type access struct {
	what, key string
	value     value
	list      []string
}

func (a *access) UnmarshalJSON(bytes []byte) error {
	var parts []json.RawMessage
	if err := json.Unmarshal(bytes, &parts); err != nil {
		return err
	}
	if len(parts) != 3 {
		return fmt.Errorf("an access has %d elements instead of 3", len(parts))
	}
	if err := json.Unmarshal(parts[0], &a.what); err != nil {
		return err
	}
	if err := json.Unmarshal(parts[1], &a.key); err != nil {
		return err
	}
	if a.what == "list" {
		return json.Unmarshal(parts[2], &a.list)
	}
	return json.Unmarshal(parts[2], &a.value)
}

type operation struct {
	Kind     string   `json:"kind"`
	Client   uint64   `json:"client"`
	Key      string   `json:"key"`
	Value    value    `json:"value"`
	Expected value    `json:"expected"`
	Matched  *bool    `json:"matched"` // absent: true
	Known    *bool    `json:"known"`   // absent: true
	Accesses []access `json:"accesses"`
	Call     int64    `json:"call"`
	Return   *int64   `json:"return"` // absent: nobody saw the end
	Outcome  string   `json:"outcome"`
	Verdict  string   `json:"verdict"` // of an "end": what somebody else found
	Initial  value    `json:"initial"` // of an "end": what every key held at the beginning
}

// happened is false where nobody knows.
func (o *operation) happened() bool { return o.Outcome == "ok" }

// end is the moment by which it happened, if it did.
func (o *operation) end() int64 {
	if !o.happened() || o.Return == nil {
		return math.MaxInt64
	}
	return *o.Return
}

// isRead tells whether it can change nothing.
func (o *operation) isRead() bool {
	for _, a := range o.Accesses {
		if a.what == "write" || a.what == "append" {
			return false
		}
	}
	return o.Kind == "read" || o.Kind == "txn"
}

// check refuses what the model would not know how to take.
func (o *operation) check() error {
	switch o.Kind {
	case "read", "write", "cas", "acquire", "release":
	case "append":
		if o.Value == nil {
			return fmt.Errorf("an append has no value")
		}
	case "txn":
		for _, a := range o.Accesses {
			switch a.what {
			case "read", "write", "skip", "list":
			case "append":
				if a.value == nil {
					return fmt.Errorf("an append has no value")
				}
			default:
				return fmt.Errorf("unknown access type: %q", a.what)
			}
		}
	default:
		return fmt.Errorf("unknown operation kind: %q", o.Kind)
	}
	return nil
}

// history reads on to an "end" or the end of the input. A nil `end` says that nothing is left.
func history(lines *json.Decoder) (operations []operation, end *operation, err error) {
	for {
		o := new(operation)
		if err = lines.Decode(o); err == io.EOF {
			if len(operations) == 0 {
				return nil, nil, nil
			}
			return operations, o, nil
		} else if err != nil {
			return nil, nil, err
		}
		switch o.Kind {
		case "end":
			return operations, o, nil
		case "unit", "commit":
			continue
		}
		if err = o.check(); err != nil {
			return nil, nil, err
		}
		// What failed never happened; a read that nobody saw end says nothing.
		if o.Outcome == "fail" || (o.isRead() && !o.happened()) {
			continue
		}
		operations = append(operations, *o)
	}
}

// withoutUnseen leaves out transactions of which nobody knows whether they happened, and whose appends
// nobody saw: whatever order explains the rest with them does so without. To a search, each is one more
// thing that could happen at every moment.
func withoutUnseen(operations []operation) []operation {
	type element struct{ key, value string }
	seen := map[element]bool{}
	for _, o := range operations {
		for _, a := range o.Accesses {
			for _, v := range a.list {
				seen[element{a.key, v}] = true
			}
		}
	}
	matters := func(o operation) bool {
		for _, a := range o.Accesses {
			if a.what == "write" || (a.what == "append" && seen[element{a.key, *a.value}]) {
				return true
			}
		}
		return o.happened() || o.Kind != "txn"
	}
	var left []operation
	for _, o := range operations {
		if matters(o) {
			left = append(left, o)
		}
	}
	return left
}

func decoder(in io.Reader) *json.Decoder { return json.NewDecoder(bufio.NewReaderSize(in, 1<<16)) }
