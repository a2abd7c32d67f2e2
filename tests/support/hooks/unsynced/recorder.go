//go:build linux

package unsynced

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	optionsEnv = "CHAOS_UNSYNCED"
	// savedPrefix begins the names of the copies of removed files, and of their journals.
	savedPrefix = "saved-"
)

// Options are those of a node.
type Options struct {
	// Journals is on another volume than DataDir, if that may be full.
	DataDir, Journals string
	Kill              Kill
}

// Kill selects a change or a sync of the data directory, instead of which a node kills itself.
type Kill struct {
	// Number counts from 1; 0 selects none.
	Number int
	// From selects the first call that counts: its name, a space and its file's name begin with it.
	From string
}

// Variable returns the environment variable with the options.
func (o Options) Variable() string {
	text, err := json.Marshal(o)
	must(err)
	return optionsEnv + "=" + string(text)
}

// Call is a system call that may change or sync a file. It has either an FD or a Path.
type Call struct {
	Name           string
	FD, Flags      int
	Path, NewPath  string
	Offset, Length int64
}

// Recorder keeps the journals of a node.
type Recorder struct {
	Options

	// mu is held during a call, so that a sync deletes no note of a later write.
	mu sync.Mutex
	// calls is the count for Kill.
	calls int
}

// NewRecorder returns the recorder that the environment asks for, or nil.
func NewRecorder() *Recorder {
	r := new(Recorder)
	if text, ok := os.LookupEnv(optionsEnv); ok {
		must(json.Unmarshal([]byte(text), &r.Options))
	}
	if r.DataDir == "" {
		return nil
	}
	must(trimJournals(r.Journals))
	return r
}

// must keeps a failure of the journals from passing for one of the disk.
func must(err error) {
	if err != nil {
		panic(fmt.Errorf("cannot keep the journals of unsynced changes: %w", err))
	}
}

// Run makes a call, and notes it if it concerns the data directory.
func (r *Recorder) Run(c Call, call func() error) error {
	if c.Path == "" {
		c.Path, _ = os.Readlink(fmt.Sprint("/proc/self/fd/", c.FD)) // the call reports a bad descriptor
	}
	isOfDir := r.isDataDir(c.Path)
	if !isOfDir && !r.isDataDir(filepath.Dir(c.Path)) {
		return call()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.killIfDue(c)
	if c.Name != "sync" {
		must(r.note(c))
		return call()
	}
	err := call()
	if err == nil {
		must(r.forget(c.Path, isOfDir))
	}
	return err
}

func (r *Recorder) killIfDue(c Call) {
	if r.calls == 0 && !strings.HasPrefix(c.Name+" "+filepath.Base(c.Path), r.Kill.From) {
		return
	}
	r.calls++
	if r.calls == r.Kill.Number {
		must(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
}

func (r *Recorder) isDataDir(path string) bool {
	dataDir, _ := os.Stat(r.DataDir) // SameFile rejects nil
	other, _ := os.Stat(path)
	return os.SameFile(dataDir, other)
}

// forget deletes the journal of a file or of the directory.
func (r *Recorder) forget(path string, isOfDir bool) error {
	if isOfDir {
		return errors.Join(removeAll(r.Journals, entriesJournal), removeAll(r.Journals, savedPrefix+"*"))
	}
	file, err := os.Stat(path)
	if err == nil {
		err = os.Remove(filepath.Join(r.Journals, journalName(file)))
	}
	return ignoreAbsence(err)
}

// note adds what undoes a call to its journal.
func (r *Recorder) note(c Call) error {
	name := filepath.Base(c.Path)
	file, err := os.Stat(c.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && c.Name == "open" && c.Flags&os.O_CREATE != 0:
		return r.noteEntry(entryChange{To: name}, c.Path)
	case err != nil:
		return ignoreAbsence(err) // the call fails, or its file has been removed
	case c.Name == "rename":
		return r.noteEntry(entryChange{From: name, To: filepath.Base(c.NewPath)}, c.NewPath)
	case c.Name == "unlink":
		return r.noteEntry(entryChange{From: name}, c.Path)
	case c.Name == "truncate", c.Name == "open" && c.Flags&os.O_TRUNC != 0:
		return r.noteContent(c.Path, file, head{Offset: c.Length, IsTruncation: true}, file.Size())
	case c.Name == "write", c.Name == "allocate" && c.Flags&unix.FALLOC_FL_PUNCH_HOLE != 0:
		return r.noteContent(c.Path, file, head{Offset: c.Offset}, c.Offset+c.Length)
	case c.Name == "allocate":
		return r.noteContent(c.Path, file, head{}, 0)
	}
	return nil
}

// noteContent notes the length of a file, and its content from the head's offset to end.
func (r *Recorder) noteContent(path string, file fs.FileInfo, h head, end int64) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	n := note{h, make([]byte, max(end-h.Offset, 0))} // beyond the end there are zeros
	n.Length = file.Size()
	if _, err := f.ReadAt(n.old[:max(min(end, n.Length)-h.Offset, 0)], h.Offset); err != nil {
		return err
	}
	return appendNote(filepath.Join(r.Journals, journalName(file)), n)
}

// noteEntry notes a change of the directory, which removes any file at a path.
func (r *Recorder) noteEntry(change entryChange, removed string) error {
	if file, err := os.Stat(removed); err == nil {
		change.Saved = savedPrefix + rand.Text()
		saved := filepath.Join(r.Journals, change.Saved)
		if err := copyFile(removed, saved); err != nil {
			return err
		}
		// The journal goes first, because a new file may get the same inode.
		if err := os.Rename(filepath.Join(r.Journals, journalName(file)), saved+journalSuffix); ignoreAbsence(err) != nil {
			return err
		}
	}
	text, err := json.Marshal(change)
	if err != nil {
		return err
	}
	return appendNote(filepath.Join(r.Journals, entriesJournal), note{old: text})
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}
