// A batch as libSQL's clients send it: BEGIN, the statements and COMMIT in one request, each on the
// condition that the one before succeeded.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"
)

const batchInserts = 1000

type object = map[string]any

func batchRequest() []byte {
	steps := []object{{"stmt": object{"sql": "BEGIN IMMEDIATE"}}}
	add := func(statement object) {
		steps = append(steps, object{"stmt": statement, "condition": object{"type": "ok", "step": len(steps) - 1}})
	}
	for i := range batchInserts {
		name := object{"type": "text", "value": fmt.Sprint("item ", i)}
		add(object{"sql": "INSERT INTO items(name) VALUES(?)", "args": []object{name}})
	}
	add(object{"sql": "COMMIT"})
	body, err := json.Marshal(object{"requests": []object{{"type": "batch", "batch": object{"steps": steps}}, {"type": "close"}}})
	must(err)
	return body
}

// runBatches does not parse the responses. The number of rows shows whether every batch committed.
func runBatches() figures {
	db := open()
	execute(db, "DROP TABLE IF EXISTS items", "CREATE TABLE items(id INTEGER PRIMARY KEY, name TEXT)")
	body := batchRequest()
	var times []time.Duration
	for end := time.Now().Add(*duration); len(times) == 0 || time.Now().Before(end); {
		began := time.Now()
		response, err := http.Post(*url+"/v2/pipeline", "application/json", bytes.NewReader(body))
		must(err)
		_, err = io.Copy(io.Discard, response.Body)
		must(err)
		must(response.Body.Close())
		times = append(times, time.Since(began))
	}
	var rows int
	must(db.QueryRow("SELECT count(*) FROM items").Scan(&rows))
	if rows != batchInserts*len(times) {
		must(fmt.Errorf("wrong data: %d batches of %d inserts left %d rows", len(times), batchInserts, rows))
	}
	return figures{"p50_us": medianMicroseconds(times)}
}
