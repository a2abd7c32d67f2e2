package tree

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// The first two pages of a bbolt file are meta pages. Transactions write them alternately.

const (
	metaFlag    = 4
	boltMagic   = 0xED0CDAED
	boltVersion = 2
	metaLength  = pageHeader + 64
	maxPageSize = 1 << 20
)

var native = binary.NativeEndian

// metaPage is the content of a bbolt meta page: the root and the page count after a transaction.
type metaPage struct {
	pageSize    int
	root, pages uint64
	transaction uint64
	// freelist is the first page of the list of free pages, which then fills the rest of the file.
	// Usually there is none, and this is above all pages.
	freelist uint64
}

// lastMeta returns the newer meta page. The two must be from consecutive transactions.
func lastMeta(f io.ReaderAt) (metaPage, error) {
	first, err := readMeta(f, 0, 0)
	if err != nil {
		return first, err
	}
	second, err := readMeta(f, int64(first.pageSize), 1)
	switch {
	case err != nil:
		return second, err
	case first.pageSize != second.pageSize:
		return first, fmt.Errorf("%w: the meta pages have different page sizes, %d and %d", fault.ErrDamaged, first.pageSize, second.pageSize)
	case second.transaction == first.transaction+1:
		return second, nil
	case first.transaction == second.transaction+1:
		return first, nil
	}
	return first, fmt.Errorf("%w: the meta pages are from transactions %d and %d, which are not consecutive", fault.ErrDamaged, first.transaction, second.transaction)
}

func readMeta(f io.ReaderAt, at int64, id uint64) (m metaPage, err error) {
	b := make([]byte, metaLength)
	if _, err := f.ReadAt(b, at); err != nil {
		return m, fmt.Errorf("%w: meta page %d: %w", fault.ErrDamaged, id, err)
	}
	body := b[pageHeader:]
	magic, version := native.Uint32(body) == boltMagic, native.Uint32(body[4:]) == boltVersion
	switch {
	case !magic && !version:
		return m, fault.ErrForeign
	case !magic, !version, native.Uint64(body[56:]) != metaChecksum(body), native.Uint64(b) != id, native.Uint16(b[8:]) != metaFlag:
		return m, fmt.Errorf("%w: invalid meta page %d", fault.ErrDamaged, id)
	}
	m = metaPage{pageSize: int(native.Uint32(body[8:])), root: native.Uint64(body[16:]), freelist: native.Uint64(body[32:]),
		pages: native.Uint64(body[40:]), transaction: native.Uint64(body[48:])}
	if m.pageSize < 1024 || m.pageSize > maxPageSize {
		return m, fmt.Errorf("%w: invalid page size %d", fault.ErrDamaged, m.pageSize)
	}
	return m, nil
}

func metaChecksum(body []byte) uint64 {
	sum := fnv.New64a()
	sum.Write(body[:56])
	return sum.Sum64()
}

// length returns the bytes from the start of the file to the end of the last page.
func (m metaPage) length() int64 { return int64(m.pages) * int64(m.pageSize) }
