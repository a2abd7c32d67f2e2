package backup

import (
	"io"
	"os"
)

// backupOutput is the destination of a backup. It can take back what it has written to a file.
type backupOutput struct {
	to io.Writer
	// file is nil unless the destination is a regular file. start is its size before the backup.
	file           *os.File
	start, written int64
}

func newBackupOutput(to io.Writer) *backupOutput {
	o := &backupOutput{to: to}
	if file, isFile := to.(*os.File); isFile {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			o.file, o.start = file, info.Size()
		}
	}
	return o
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
