//go:build linux

// Package unsynced simulates power cuts on a real file system.
//
// A killed process loses nothing that it has written, because the kernel has it. So a node keeps
// journals of what it has not synced in its data directory: one for each file, with the old content
// and length, and one for the entries of the directory. A note precedes its system call, and a
// successful sync deletes its journal. Once the node is dead, PowerCut undoes a random part of the
// notes, within the rules of package vfs. The journals outlast a kill without a power cut.
package unsynced

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const (
	journalSuffix = ".unsynced"
	// entriesJournal is the name of the journal of the directory.
	entriesJournal = "entries" + journalSuffix
)

// journalName returns the name of the journal of a file, which a rename does not change.
func journalName(file fs.FileInfo) string {
	return fmt.Sprint(file.Sys().(*syscall.Stat_t).Ino, journalSuffix)
}

// note is an item of a journal. In that of the directory, old is an encoded entryChange.
type note struct {
	head
	// old is the former content from Offset on.
	old []byte
}

type head struct {
	// Length is the former length of the file.
	Length, Offset, OldBytes int64
	IsTruncation             bool
}

// entryChange is a creation if it has no From, a removal if it has no To, and else a rename.
type entryChange struct {
	From, To string
	// Saved names the copy of the file that has lost its only name, if there is one.
	Saved string
}

func appendNote(journal string, n note) error {
	n.OldBytes = int64(len(n.old))
	b, err := binary.Append(nil, binary.LittleEndian, n.head)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(journal, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(append(b, n.old...))
	return errors.Join(err, file.Close())
}

// readNotes returns the complete notes of a journal, and their length. A kill may have interrupted
// a further one, and so prevented its call.
func readNotes(journal string) (notes []note, length int64, _ error) {
	b, err := os.ReadFile(journal)
	for {
		var n note
		used, decodeErr := binary.Decode(b[length:], binary.LittleEndian, &n.head)
		start := length + int64(used)
		if decodeErr != nil || start+n.OldBytes > int64(len(b)) {
			return notes, length, ignoreAbsence(err)
		}
		n.old, length = b[start:][:n.OldBytes], start+n.OldBytes
		notes = append(notes, n)
	}
}

// trimJournals removes the incomplete notes of an earlier process.
func trimJournals(dir string) error {
	journals, err := filepath.Glob(filepath.Join(dir, "*"+journalSuffix))
	for _, journal := range journals {
		_, length, readErr := readNotes(journal)
		err = errors.Join(err, readErr, os.Truncate(journal, length))
	}
	return err
}

// removeAll removes the files in a directory whose names match a pattern.
func removeAll(dir, pattern string) error {
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	for _, path := range paths {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

func ignoreAbsence(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
