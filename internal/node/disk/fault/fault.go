// Package fault has the sentinel errors of package disk and of the packages below it. The returned
// errors add the file name and the cause.
package fault

import "errors"

// ResetAdvice is the next step for a directory that lacks a part of its state.
const ResetAdvice = `reset the whole directory, as described in docs/operating/disk-failure.md`

// OrReset continues another remedy with ResetAdvice, except for a reader, whose directory may be
// the last copy.
func OrReset(isReader bool) string {
	if isReader {
		return ""
	}
	return ", or " + ResetAdvice
}

var (
	// ErrDamaged means that a file is corrupt. After the directory is deleted, the node rejoins and
	// merges the state of the other members.
	ErrDamaged = errors.New("storage: damaged")
	// ErrMissing means that a file of an open store was removed, moved or replaced, alone or with
	// its directory.
	ErrMissing = errors.New("storage: missing")
	// ErrForeign means that the file was not written by this store.
	ErrForeign = errors.New("storage: not a file of this store")
	// ErrFormat means that the file has a format that this version does not support.
	ErrFormat = errors.New("storage: unknown format")
	// ErrLocked means that another process, or another node in this process, uses the directory.
	ErrLocked = errors.New("storage: in use")
	// ErrNoSpace means that the disk or a quota is full, and that the reserve does not suffice.
	ErrNoSpace = errors.New("storage: disk full")
	// ErrClosed means that the store is closed.
	ErrClosed = errors.New("storage: closed")
)

// Missing is ErrMissing, with a text that names the file and the cause.
type Missing string

func (e Missing) Error() string { return string(e) }

// Is reports whether target is ErrMissing.
func (e Missing) Is(target error) bool { return target == ErrMissing }
