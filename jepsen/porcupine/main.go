// lockstep-porcupine judges histories with Porcupine (github.com/anishathalye/porcupine), a checker of
// linearizability that we did not write: a second opinion on ours.
//
//	lockstep-porcupine [--init VALUE] [--timeout 60s] FILE...
//
// A file holds what lockstep-check writes, perhaps many histories with {"kind":"end"} behind each.
// Prints a line for each, "Porcupine: valid". An end may name another checker's verdict ("verdict":"valid") and the first
// value of every key ("initial", which goes before --init); then only contradictions are printed, and
// their sum. Exit: 0 valid, or no contradiction; 1 invalid, or some; 2 unknown; 3 bad input.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const badInput = 3

func judge(operations []operation, initial value, timeout time.Duration) string {
	operations = withoutUnseen(operations)
	all := make([]porcupine.Operation, 0, len(operations))
	for i := range operations {
		o := &operations[i]
		all = append(all, porcupine.Operation{Input: o, Call: o.Call, Return: o.end()})
	}
	switch porcupine.CheckOperationsTimeout(model(operations, initial), all, timeout) {
	case porcupine.Ok:
		return "valid"
	case porcupine.Illegal:
		return "invalid"
	}
	return "unknown"
}

type tally struct {
	verdicts                 map[string]int
	compared, contradictions int
}

// readFile judges all histories of a file.
func (t *tally) readFile(name string, initial value, timeout time.Duration) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	for lines, number := decoder(file), 1; ; number++ {
		operations, end, err := history(lines)
		if err != nil {
			return fmt.Errorf("%s: history %d: %w", name, number, err)
		}
		if end == nil && number > 1 {
			return nil
		} else if end == nil {
			end = new(operation) // An empty file is an empty history.
		}
		start := initial
		if end.Initial != nil {
			start = end.Initial
		}
		verdict := judge(operations, start, timeout)
		t.verdicts[verdict]++
		if end.Verdict == "" {
			fmt.Println("Porcupine: " + verdict)
			continue
		}
		t.compared++
		if verdict != "unknown" && verdict != end.Verdict {
			t.contradictions++
			fmt.Printf("history %d: expected %s, but Porcupine says %s\n", number, end.Verdict, verdict)
		}
	}
}

func run() int {
	initial := flag.String("init", "nil", "initial value of every key")
	timeout := flag.Duration("timeout", time.Minute, "time limit for each history")
	flag.Parse()
	var start value
	if *initial != "nil" {
		start = initial
	}
	all := tally{verdicts: map[string]int{}}
	for _, name := range flag.Args() {
		if err := all.readFile(name, start, *timeout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return badInput
		}
	}
	bad := all.verdicts["invalid"]
	if all.compared > 0 {
		bad = all.contradictions
		fmt.Printf("%d histories, %d valid, %d invalid, %d unknown: %d contradictions\n", all.compared,
			all.verdicts["valid"], all.verdicts["invalid"], all.verdicts["unknown"], bad)
	}
	switch {
	case len(all.verdicts) == 0:
		fmt.Fprintln(os.Stderr, "no history file was given")
		return badInput
	case bad > 0:
		return 1
	case all.verdicts["unknown"] > 0:
		return 2
	}
	return 0
}

func main() { os.Exit(run()) }
