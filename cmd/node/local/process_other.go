//go:build !unix

package local

import (
	"errors"
	"os"
	"syscall"
)

func attributes() *syscall.SysProcAttr { return nil }

func pause(*os.Process) error  { return errors.ErrUnsupported }
func resume(*os.Process) error { return errors.ErrUnsupported }

// Attached returns the attributes for a child that stays in this process group.
func Attached() *syscall.SysProcAttr { return nil }
