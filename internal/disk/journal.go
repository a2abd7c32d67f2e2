package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// journal is a write-ahead log of fixed length. It is overwritten from the start and never
// truncated; commit numbers identify obsolete sectors.
type journal struct {
	file *os.File
	// id is unique among the journals of all nodes.
	id uint64
	// used is the number of sectors written since the journal was last restarted.
	used int
	// tail is the header of the last of those sectors.
	tail [sectorHeader]byte
	buf  []byte
}

// makeJournal creates a journal and fills it with zeros. Later writes then change no file system
// metadata, which keeps syncs cheap.
func makeJournal(path string, id uint64, sectors int) (j journal, err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return j, err
	}
	if _, err = f.Write(make([]byte, sectors*sectorSize)); err == nil {
		err = f.Sync()
	}
	if err != nil {
		return j, errors.Join(err, f.Close())
	}
	return journal{file: f, id: id}, nil
}

func openJournal(path string, id uint64, readOnly bool) (j journal, err error) {
	flag, advice := os.O_RDWR, ", or "+resetAdvice
	if readOnly {
		flag, advice = os.O_RDONLY, "" // the directory may be the last copy
	}
	f, err := os.OpenFile(path, flag, 0)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: its journal %s is missing; put that file back%s", ErrDamaged, filepath.Base(path), advice)
	}
	return journal{file: f, id: id}, err
}

// write appends a commit and syncs it. The caller must ensure that it fits.
func (j *journal) write(number uint64, payload []byte) error {
	n := sectorsFor(len(payload))
	if cap(j.buf) < n*sectorSize {
		j.buf = make([]byte, n*sectorSize)
	}
	b, rest := j.buf[:n*sectorSize], payload
	for i := range n {
		rest = sectorAddress{j.id, j.used + i}.fill(b[i*sectorSize:][:sectorSize], number, len(payload), rest)
	}
	if _, err := j.file.WriteAt(b, int64(j.used)*sectorSize); err != nil {
		return err
	}
	if err := syncData(j.file); err != nil {
		return err
	}
	if err := j.checkTail(); err != nil { // that of the previous commit
		return err
	}
	j.used += n
	copy(j.tail[:], b[(n-1)*sectorSize:])
	return nil
}

// checkTail returns ErrDamaged if the last used sector is not the one that was written there. It
// reads from the page cache.
func (j *journal) checkTail() error {
	if j.used == 0 {
		return nil
	}
	var found [sectorHeader]byte
	if _, err := j.file.ReadAt(found[:], int64(j.used-1)*sectorSize); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if found != j.tail {
		return overwritten(j.file.Name())
	}
	return nil
}

// read calls f for each written sector, in order. It returns ErrDamaged for a sector that is
// neither intact nor all zeros.
func (j *journal) read(sectors int, f func(number uint64, length int, payload []byte)) error {
	b, err := io.ReadAll(j.file)
	if err != nil {
		return err
	}
	if len(b) != sectors*sectorSize {
		return fmt.Errorf("%w: %s has %d bytes, expected %d", ErrDamaged, j.file.Name(), len(b), sectors*sectorSize)
	}
	for i := range sectors {
		sector := b[i*sectorSize:][:sectorSize]
		switch {
		case [sectorSize]byte(sector) == [sectorSize]byte{}:
		case sectorAddress{j.id, i}.intact(sector):
			f(binary.BigEndian.Uint64(sector[8:]), int(binary.BigEndian.Uint32(sector[4:])), sector[sectorHeader:])
		default:
			return fmt.Errorf("%w: %s: checksum mismatch in sector %d", ErrDamaged, j.file.Name(), i)
		}
	}
	return nil
}
