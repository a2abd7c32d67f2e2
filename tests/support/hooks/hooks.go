// Package hooks gives the nodes of the chaos suite wrong clocks, disks that can lose power or have
// unreadable sectors, short segments, and little memory. All modes of the suite use all edits, so
// that they share one build of the standard library.
package hooks

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

const goRoot = overlay.GoRoot

// Edits are the edits that every run makes: production code has no hooks for tests.
var Edits = slices.Concat(clockEdits, powerEdits, cleanerEdits, readErrorEdits, memoryEdits)

// clockEdits make time.Now read from a file, which the run writes, how far the clock is off. As in
// a real jump of the clock, the monotonic part of a time stays the same.
var clockEdits = []overlay.Edit{
	{goRoot + "src/time/time.go", "	sec, nsec, mono := runtimeNow()\n	if mono == 0 {\n", `	sec, nsec, mono := runtimeNow()
	if clockOffset != nil {
		total := sec*1e9 + int64(nsec) + *clockOffset
		sec, nsec = total/1e9, int32(total%1e9)
	}
	if mono == 0 {
`},
	{goRoot + "src/time/chaosclock.go", "", fmt.Sprintf(`package time

import (
	"syscall"
	"unsafe"
)

var clockOffset = func() *int64 {
	path, ok := syscall.Getenv(%q)
	if !ok {
		return nil
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		panic(err)
	}
	page, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	syscall.Close(fd)
	return (*int64)(unsafe.Pointer(&page[0]))
}()
`, ClockEnv)},
}

// ClockEnv names the file from which a node reads how far off its clock is.
const ClockEnv = "CHAOS_CLOCK"
