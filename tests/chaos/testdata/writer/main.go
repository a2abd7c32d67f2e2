// Command writer changes the files of a directory as a store does, and exits without syncing its
// last changes.
package main

import (
	"bytes"
	"os"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

var fsys vfs.OS

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// write writes a sector of each letter, from a sector on.
func write(f vfs.File, sector int64, letters string) {
	for i, letter := range []byte(letters) {
		_, err := f.WriteAt(bytes.Repeat([]byte{letter}, vfs.SectorSize), (sector+int64(i))*vfs.SectorSize)
		must(err)
	}
}

func create(name, letters string) vfs.File {
	f, err := fsys.Open(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	must(err)
	write(f, 0, letters)
	must(f.Sync())
	return f
}

func main() {
	must(os.Chdir(os.Args[1]))
	written, extended, truncated := create("written", "aaaa"), create("extended", "a"), create("truncated", "abc")
	punched, renamed, removed := create("punched", "ab"), create("renamed", "a"), create("removed", "a")
	create("replaced", "b")
	create("gone", "a")
	must(fsys.Remove("gone"))
	must(fsys.SyncDir("."))
	write(written, 0, "bb")
	must(written.Sync())

	write(written, 1, "cc")
	write(written, 2, "d")
	must(extended.Allocate(vfs.SectorSize, vfs.SectorSize))
	write(extended, 1, "b")
	must(truncated.Truncate(vfs.SectorSize))
	must(punched.Deallocate(0, vfs.SectorSize))
	write(renamed, 0, "c")
	must(fsys.Rename("renamed", "replaced"))
	write(removed, 0, "b")
	must(fsys.Remove("removed"))
	create("created", "a")
}
