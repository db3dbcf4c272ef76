// The lone writer inserts one row every 20 ms. It is a process of its own, so that its latency does
// not include waiting for the Go scheduler or the connection pool of the busy clients.

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

const lonePause = 20 * time.Millisecond

// runLoneWrites prints an empty line once it is connected, and then writes until its input ends.
func runLoneWrites() figures {
	db := open()
	must(db.Ping())
	inputEnded := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(inputEnded)
	}()
	fmt.Println()
	var times []time.Duration
	for {
		select {
		case <-inputEnded:
			if len(times) == 0 {
				must(fmt.Errorf("the run was too short for a lone write"))
			}
			return figures{"lone_p50_us": medianMicroseconds(times)}
		case <-time.After(lonePause):
			began := time.Now()
			execute(db, "INSERT INTO events(name) VALUES('visit')")
			times = append(times, time.Since(began))
		}
	}
}

// startLoneWriter returns the function that ends the process and returns its figures.
func startLoneWriter() func() figures {
	self, err := os.Executable()
	must(err)
	child := exec.Command(self, "-url", *url, "-driver", *driver, "lone")
	child.Stderr = os.Stderr
	input, err := child.StdinPipe()
	must(err)
	pipe, err := child.StdoutPipe()
	must(err)
	must(child.Start())
	output := bufio.NewReader(pipe)
	_, err = output.ReadString('\n')
	must(err)
	return func() (result figures) {
		must(input.Close())
		must(json.NewDecoder(output).Decode(&result))
		must(child.Wait())
		return result
	}
}
