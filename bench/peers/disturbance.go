package main

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// maxStolenShare is the share of the machine's CPU time that the hypervisor may take during a valid
// measurement.
const maxStolenShare = 0.02

// cpuTimes returns the machine's total busy CPU time, and the time that the hypervisor has taken
// from it. Both are 0 if /proc does not report them.
func cpuTimes() (busy, stolen time.Duration) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0
	}
	var user, nice, system, other, steal time.Duration // in hundredths of a second
	_, _ = fmt.Sscanf(string(text), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &other, &other, &other, &other, &steal)
	return (user + nice + system) * 10 * time.Millisecond, steal * 10 * time.Millisecond
}

// attempt is one measurement of a scenario, with the share of the CPU time that was stolen during
// it.
type attempt struct {
	figures figures
	stolen  float64
	err     error
}

func measureOnce(measure func() (figures, error)) (a attempt) {
	began := time.Now()
	_, before := cpuTimes()
	a.figures, a.err = measure()
	_, after := cpuTimes()
	a.stolen = (after - before).Seconds() / time.Since(began).Seconds() / float64(runtime.NumCPU())
	return a
}

// leastDisturbed makes up to that many attempts until one is valid or fails, and otherwise returns
// the one with the least stolen time. The figures do not affect the choice.
func leastDisturbed(attempts int, next func() attempt) attempt {
	best := next()
	for ; attempts > 1 && best.err == nil && best.stolen > maxStolenShare; attempts-- {
		if a := next(); a.err != nil || a.stolen < best.stolen {
			best = a
		}
	}
	return best
}
