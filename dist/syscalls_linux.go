//go:build !race

package dist

import (
	"math"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// Go's sockets never block, yet a system call that the runtime knows of wakes its monitor thread if the program was idle, and
// that thread then looks around every 20 µs. Even a busy node is idle between two frames, and spent a tenth of its time so.
// Hence it makes most calls without the runtime.
//
// That thread also preempts goroutines, so it must not sleep for long while frames give the program work. It wakes for the next
// timer. So each span of such calls begins after one that the runtime knows of, and ends with a timer.
//
// The race detector has to see all calls, or it would not know that a frame is read after it was written.

const (
	// span is as long as the runtime lets a goroutine run.
	span = 10 * time.Millisecond
	// A call that moves busyLeast bytes shows that the node is busy. One for more than quickMost may take long, so its
	// processor is left to other goroutines.
	busyLeast, quickMost = 512, 64 << 10
)

var (
	inSpan  atomic.Bool
	spanEnd = time.AfterFunc(math.MaxInt64, func() { inSpan.Store(false) })
)

func readSocket(fd int, b []byte) (int, error) { return move(syscall.SYS_READ, syscall.Read, fd, b) }

func writeSocket(fd int, b []byte) (int, error) { return move(syscall.SYS_WRITE, syscall.Write, fd, b) }

// move reads or writes: by the number of the system call, or by the function that tells the runtime.
func move(call uintptr, known func(int, []byte) (int, error), fd int, b []byte) (int, error) {
	if !inSpan.Load() || len(b) > quickMost {
		n, err := known(fd, b)
		if n >= busyLeast && !inSpan.Swap(true) {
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
