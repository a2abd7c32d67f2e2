// Package throttle limits the rate at which a node receives from all its peers together, like a
// slow network interface. It needs no privileges: what the node has not read waits in the sockets.
//
// Package preload compiles this file into the nodes, so it may import only the standard library.
package throttle

import (
	"os"
	"strconv"
	"sync"
	"time"
)

// FileEnv names the file with the limit in bytes per second, where 0 means none. The file may be
// replaced while the node runs.
const FileEnv = "CHAOS_BANDWIDTH"

const (
	// maxRead is the number of bytes after which the other connections get their turn.
	maxRead = 8 << 10
	// burst is the idle time that later reads may make up for. It compensates for late timers.
	burst = 50 * time.Millisecond
	// reloadInterval is the time between two readings of the file.
	reloadInterval = 200 * time.Millisecond
)

// limiter is a token bucket.
type limiter struct {
	file string

	mu       sync.Mutex
	rate     int
	loadedAt time.Time
	// busyUntil is when all bytes so far have arrived.
	busyUntil time.Time
}

var shared = limiter{file: os.Getenv(FileEnv)}

// Wrap subjects the Read method of a connection to the limit of this process.
func Wrap(read func([]byte) (int, error)) func([]byte) (int, error) {
	if shared.file == "" {
		return read
	}
	return func(b []byte) (int, error) {
		n, err := read(b[:min(len(b), maxRead)])
		time.Sleep(shared.reserve(time.Now(), n))
		return n, err
	}
}

// reserve returns how long further bytes take to arrive.
func (l *limiter) reserve(now time.Time, bytes int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.loadedAt) >= reloadInterval {
		l.rate, l.loadedAt = mustReadRate(l.file), now
	}
	if l.rate == 0 {
		return 0
	}
	if earliest := now.Add(-burst); l.busyUntil.Before(earliest) {
		l.busyUntil = earliest
	}
	l.busyUntil = l.busyUntil.Add(time.Duration(bytes) * time.Second / time.Duration(l.rate))
	return max(0, l.busyUntil.Sub(now))
}

func mustReadRate(file string) int {
	text, err := os.ReadFile(file)
	if err != nil {
		panic(err)
	}
	rate, err := strconv.Atoi(string(text))
	if err != nil {
		panic(err)
	}
	return rate
}
