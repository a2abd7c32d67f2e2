// Package neterr classifies the errors of sockets and pipes on every operating system.
//
// On Windows, syscall.EADDRINUSE and its relatives are numbers that Go invents and no system call
// returns, and syscall.Errno.Is does not map the Winsock codes to them. So portable code must not
// compare an error with them.
package neterr

import (
	"errors"
	"slices"
	"strings"
	"syscall"
)

// Class is the set of system error codes that have one meaning.
type Class []syscall.Errno

// Matches reports whether err wraps a code of the class.
func (c Class) Matches(err error) bool {
	return slices.ContainsFunc(c, func(code syscall.Errno) bool { return errors.Is(err, code) })
}

// Ends reports whether text ends with the message of a code of the class. It is for errors that
// arrive only as text.
func (c Class) Ends(text string) bool {
	return slices.ContainsFunc(c, func(code syscall.Errno) bool { return strings.HasSuffix(text, code.Error()) })
}
