// Package hooks gives the nodes of the chaos suite wrong clocks, and disks that can lose power.
// Both modes of the suite use all edits, so that they share one build of the standard library.
package hooks

import (
	"fmt"
	"runtime"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

const goRoot = overlay.GoRoot

// Edits are the edits that every run makes: production code has no hooks for tests. They change Go
// itself.
//
// time.Now reads from a file, which the run writes, how far the clock is off. As in a real jump of
// the clock, the monotonic part of a time stays the same.
//
// A killed process loses nothing that it has written, because the kernel has it. A power cut loses
// what was not synced to the disk. So nodes keep a journal for each file that they write at an
// offset, as a database does. The journal has the old content of each place that was written, and
// is emptied by each successful sync. After the node was killed, the run can undo what a power cut
// would have lost: all of it, or random sectors. Creating, renaming and extending a file are
// treated as durable at once.
var Edits = []overlay.Edit{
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
	{goRoot + "src/syscall/syscall_unix.go", "	n, err = pwrite(fd, p, offset)\n", "	n, err = journalled(fd, p, offset)\n"},
	{goRoot + zsyscall, "func Fdatasync(fd int) (err error) {\n", "func Fdatasync(fd int) (err error) {\n	defer synced(fd, &err)()\n"},
	{goRoot + zsyscall, "func Fsync(fd int) (err error) {\n", "func Fsync(fd int) (err error) {\n	defer synced(fd, &err)()\n"},
	{goRoot + "src/syscall/chaosdisk.go", "", fmt.Sprintf(`package syscall

import (
	"internal/strconv"
	"sync"
)

var (
	journalDir, journals = Getenv(%q)
	journalMu            sync.Mutex
)

// journal names that of an open file.
func journal(fd int) string {
	path := make([]byte, 4096)
	n, err := Readlink("/proc/self/fd/"+strconv.Itoa(fd), path)
	if err != nil {
		panic(err)
	}
	name := n - 1
	for name > 0 && path[name] != '/' {
		name--
	}
	return journalDir + string(path[name:n]) + %q
}

// journalled notes what is where p is to be written, and writes p.
func journalled(fd int, p []byte, offset int64) (int, error) {
	if !journals {
		return pwrite(fd, p, offset)
	}
	journalMu.Lock()
	defer journalMu.Unlock()
	note := make([]byte, 16+len(p))
	for i := range 8 {
		note[i], note[8+i] = byte(offset>>(8*i)), byte(len(p)>>(8*i))
	}
	for at := 0; at < len(p); {
		n, err := pread(fd, note[16+at:], offset+int64(at))
		if err != nil {
			panic(err)
		}
		if n == 0 {
			break // beyond the end there are zeros
		}
		at += n
	}
	file, err := Open(journal(fd), O_WRONLY|O_APPEND|O_CREAT|O_CLOEXEC, 0o600)
	if err != nil {
		panic(err)
	}
	for len(note) > 0 {
		n, err := write(file, note)
		if err != nil {
			panic(err)
		}
		note = note[n:]
	}
	Close(file)
	return pwrite(fd, p, offset)
}

// synced begins a sync; what it returns ends it, and empties the journal.
func synced(fd int, err *error) func() {
	if !journals {
		return func() {}
	}
	journalMu.Lock()
	return func() {
		defer journalMu.Unlock()
		if *err == nil {
			if e := Truncate(journal(fd), 0); e != nil && e != ENOENT {
				panic(e)
			}
		}
	}
}
`, JournalEnv, JournalSuffix)},
}

const (
	// ClockEnv names the file from which a node reads how far off its clock is.
	ClockEnv = "CHAOS_CLOCK"
	// JournalEnv, if set, names the directory in which a node keeps journals. They would have no
	// room on a full disk.
	JournalEnv = "CHAOS_JOURNAL"
	// JournalSuffix turns the name of a file into that of its journal.
	JournalSuffix = ".unsynced"
	zsyscall      = "src/syscall/zsyscall_linux_" + runtime.GOARCH + ".go"
)
