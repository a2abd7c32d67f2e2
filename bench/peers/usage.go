package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file reads what Linux reports about the memory and the files of the nodes.

// procField returns a number from a file in /proc/PID.
func procField(pid int, file, name string) (n int64, _ error) {
	path := fmt.Sprintf("/proc/%d/%s", pid, file)
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	_, field, _ := strings.Cut(string(text), "\n"+name+":")
	if _, err := fmt.Sscan(field, &n); err != nil {
		return 0, fmt.Errorf("%s in %s: %w", name, path, err)
	}
	return n, nil
}

// anonymousBytes returns the resident memory of a process without its mapped files, which the
// kernel can reclaim. It is 0 once the process has exited.
func anonymousBytes(pid int) int64 {
	kibibytes, _ := procField(pid, "status", "RssAnon")
	return kibibytes << 10
}

// anonymousBytes returns the largest anonymous memory of a node. It is safe for concurrent use.
func (c *cluster) anonymousBytes() (largest int64) {
	for _, pid := range c.pids.Range {
		largest = max(largest, anonymousBytes(pid.(int)))
	}
	return largest
}

// every calls do periodically until stop is called, which waits for the last call.
func every(interval time.Duration, do func()) (stop func()) {
	var running sync.WaitGroup
	stopped, ticks := make(chan struct{}), time.Tick(interval)
	running.Go(func() {
		for {
			select {
			case <-ticks:
				do()
			case <-stopped:
				return
			}
		}
	})
	return func() {
		close(stopped)
		running.Wait()
	}
}

// sampleInterval is the time between two samples of a peak.
const sampleInterval = 20 * time.Millisecond

// samplePeak raises peak to each result of sample, while an operation runs and at its end.
func samplePeak(peak *atomic.Int64, sample func() int64, operation func() error) error {
	record := func() { peak.Store(max(peak.Load(), sample())) }
	defer record()
	defer every(sampleInterval, record)()
	return operation()
}

// eachFile visits the regular files below a directory, except those that are deleted meanwhile.
func eachFile(dir string, visit func(*os.File) error) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		file, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		defer file.Close()
		return visit(file)
	})
}

// diskBytes returns the allocated size of the largest directory of a running node.
func (m *membership) diskBytes() (largest int64, _ error) {
	const blockBytes = 512
	for _, node := range m.running {
		var sum int64
		err := eachFile(m.cluster.dirOf(node), func(file *os.File) error {
			info, err := file.Stat()
			if err == nil {
				sum += info.Sys().(*syscall.Stat_t).Blocks * blockBytes
			}
			return err
		})
		if err != nil {
			return 0, err
		}
		largest = max(largest, sum)
	}
	return largest, nil
}

// evictFromPageCache makes the next reads of a stopped node's files go to the device.
func evictFromPageCache(dir string) error {
	return eachFile(dir, func(file *os.File) error {
		return errors.Join(file.Sync(), unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
	})
}
