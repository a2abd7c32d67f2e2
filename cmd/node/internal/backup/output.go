package backup

import (
	"fmt"
	"io"
	"os"
	"runtime"
)

// privateMode lets only the owner read a backup, as for the files of a data directory.
const privateMode = 0o600

// backupOutput is the destination of a backup. It can take back what it has written to a file.
type backupOutput struct {
	to io.Writer
	// file is nil unless the destination is a regular file. start is its size before the backup.
	file           *os.File
	start, written int64
}

// newBackupOutput makes a regular file private, because the shell has created it with its umask.
func newBackupOutput(to io.Writer) (*backupOutput, error) {
	file, isFile := to.(*os.File)
	if !isFile {
		return &backupOutput{to: to}, nil
	}
	info, err := file.Stat()
	if err != nil {
		return nil, fmt.Errorf("no backup was written: %w", err)
	}
	if !info.Mode().IsRegular() {
		return &backupOutput{to: to}, nil
	}
	if isShared := info.Mode().Perm()&0o077 != 0; isShared && runtime.GOOS != "windows" { // Windows has no such mode
		if err := file.Chmod(privateMode); err != nil {
			return nil, fmt.Errorf("no backup was written: other users have access to the output file, and its mode cannot be changed: %w; "+
				"write to a file that you own, or to a pipe", err)
		}
	}
	return &backupOutput{to: to, file: file, start: info.Size()}, nil
}

func (o *backupOutput) Write(p []byte) (int, error) {
	n, err := o.to.Write(p)
	o.written += int64(n)
	return n, err
}

// discard removes the output from the end of a regular file, unless another program has also
// appended to it. Output that stays lacks the last line, so a restore rejects it.
func (o *backupOutput) discard() {
	if o.file == nil {
		return
	}
	if info, err := o.file.Stat(); err != nil || info.Size() != o.start+o.written {
		return
	}
	if err := o.file.Truncate(o.start); err == nil {
		_, _ = o.file.Seek(o.start, io.SeekStart) // standard error may share the offset
	}
}
