// Package reload reads the files that grant access, which an operator edits while a node runs.
package reload

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/paxoskv/paxoskv/internal/base/neterr"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// maxUnsettledPolls is the number of consecutive polls for which a changing file is ignored. The
// limit keeps a file that changes all the time from postponing a revocation.
const maxUnsettledPolls = 3

// A File is a text file that is read repeatedly. It is not safe for concurrent use.
type File struct {
	Path string
	// MaxBytes is the size above which the file is unreadable.
	MaxBytes int

	// text and info are from the last read. info is nil if that has failed.
	text string
	info os.FileInfo
	// unsettled counts the consecutive polls that have found a change.
	unsettled int
}

// Read returns the text of the file in UTF-8, or "" and an error.
func (f *File) Read() (string, error) {
	info, err := os.Stat(f.Path)
	var text string
	if err == nil {
		text, err = f.readRegular(info)
	}
	if neterr.TooManyFiles.Matches(err) && f.isUnchanged(info) {
		return f.text, nil // otherwise a flood of connections could revoke all access
	}
	if err != nil {
		text, info = "", nil
	}
	f.text, f.info = text, info
	return text, err
}

// Poll is Read, and also reports whether the caller should apply the result. That requires two
// consecutive reads that agree, because an editor may truncate or remove a file while it saves it.
func (f *File) Poll() (text string, isSettled bool, err error) {
	previous := f.text
	text, err = f.Read()
	if text != previous && f.unsettled < maxUnsettledPolls {
		f.unsettled++
		return text, false, err
	}
	f.unsettled = 0
	return text, true, err
}

func (f *File) readRegular(info os.FileInfo) (string, error) {
	if !info.Mode().IsRegular() { // a pipe could block, and can be read only once
		return "", errors.New("it is not a regular file")
	}
	file, err := os.Open(f.Path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, int64(f.MaxBytes)+1))
	if len(content) > f.MaxBytes {
		return "", fmt.Errorf("it is larger than %d bytes", f.MaxBytes)
	}
	return string(typed.Text(content)), err
}

// isUnchanged reports whether info describes the file of the last read, without an edit since.
func (f *File) isUnchanged(info os.FileInfo) bool {
	return os.SameFile(info, f.info) && info.Size() == f.info.Size() && info.ModTime().Equal(f.info.ModTime())
}
