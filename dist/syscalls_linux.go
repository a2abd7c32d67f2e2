//go:build !race

package dist

import (
	"math"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// Socket I/O uses raw system calls while the node is busy. Go's sockets never block, but an
// ordinary system call in an idle process wakes the runtime's sysmon thread, which then polls every
// 20 µs. Even a busy node is idle between frames, and this polling cost a tenth of its time.
//
// sysmon also preempts goroutines, so it must not sleep for long while frames create work. It wakes
// for the next timer. Each span of raw calls therefore starts after an ordinary call and is ended
// by a timer.
//
// Race builds use ordinary calls only: the race detector needs them to order a frame's write before
// its read.

const (
	// span is the length of one span of raw calls, equal to the runtime's preemption interval.
	span = 10 * time.Millisecond
	// A span starts once ordinary calls have transferred minBusyBytes, with each call counting as
	// callBytes more. So a single client with small frames benefits too, and an idle node seldom
	// arms the timer.
	minBusyBytes, callBytes = 1 << 10, 32
	// A call for more than maxRawBytes may be slow, so it is always an ordinary call, which frees
	// its CPU for other goroutines.
	maxRawBytes = 64 << 10
)

var (
	inSpan atomic.Bool
	// sinceSpan is the count that minBusyBytes limits.
	sinceSpan atomic.Int64
	spanEnd   = time.AfterFunc(math.MaxInt64, func() { inSpan.Store(false) })
)

func readSocket(fd int, b []byte) (int, error) {
	return socketIO(syscall.SYS_READ, syscall.Read, fd, b)
}

func writeSocket(fd int, b []byte) (int, error) {
	return socketIO(syscall.SYS_WRITE, syscall.Write, fd, b)
}

// socketIO reads or writes b, with the raw system call during a span and with the ordinary function
// otherwise.
func socketIO(call uintptr, ordinary func(int, []byte) (int, error), fd int, b []byte) (int, error) {
	if !inSpan.Load() || len(b) > maxRawBytes {
		n, err := ordinary(fd, b)
		if sinceSpan.Add(int64(n+callBytes)) >= minBusyBytes && !inSpan.Swap(true) {
			sinceSpan.Store(0)
			spanEnd.Reset(span)
		}
		return n, err
	}
	n, _, errno := syscall.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
