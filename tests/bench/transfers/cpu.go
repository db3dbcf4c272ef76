// CPU time of this process and of the servers.

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const clockTick = 10 * time.Millisecond // Linux's USER_HZ is 100.

func ownCPU() time.Duration {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// serverCPU adds up the processes of -server-pids and their children, whether those still run or
// have exited. PostgreSQL does all its work in children.
func serverCPU() (total time.Duration) {
	servers := strings.Fields(*serverPids)
	paths, err := filepath.Glob("/proc/[0-9]*/stat")
	must(err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil || len(content) == 0 {
			continue // The process has exited.
		}
		// After the name come the state, the parent and, from index 11, utime, stime, cutime and cstime.
		pid, rest, _ := strings.Cut(string(content), " ")
		fields := strings.Fields(rest[strings.LastIndexByte(rest, ')')+1:])
		if !slices.Contains(servers, pid) && !slices.Contains(servers, fields[1]) {
			continue
		}
		for _, field := range fields[11:15] {
			ticks, err := strconv.Atoi(field)
			must(err)
			total += time.Duration(ticks) * clockTick
		}
	}
	return total
}
