package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// This file parses the pages of a bbolt file (version 2, native byte order; see
// go.etcd.io/bbolt/internal/common). It trusts nothing that it reads.

const (
	pageHeader    = 16 // id 8, flags 2, count 2, overflow 4
	pageElement   = 16 // of a branch: pos 4, ksize 4, page 8; of a leaf: flags 4, pos 4, ksize 4, vsize 4
	bucketHeader  = 16 // root page 8, sequence 8
	branchFlag    = 1
	leafFlag      = 2
	bucketElement = 1
	maxKeyLength  = 32768
	// maxTreeDepth exceeds the depth of any tree whose branch pages have at least two elements.
	maxTreeDepth = 64
	// maxWholeNode is the length in bytes up to which a node is read at once. Of a longer one, only
	// the keys and values that are needed are read.
	maxWholeNode = 32 << 10
)

var (
	errTooDeep    = fmt.Errorf("%w: the tree is too deep", fault.ErrDamaged)
	errIncomplete = fmt.Errorf("%w: the file is incomplete", fault.ErrDamaged)
)

// snapshot is the tree after one transaction.
type snapshot struct {
	file vfs.File
	metaPage
}

// readSnapshot returns the last snapshot of a file, or ErrForeign or ErrDamaged.
func readSnapshot(f vfs.File) (*snapshot, error) {
	m, err := lastMeta(f)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if m.pages > uint64(info.Size)/uint64(m.pageSize) || m.pages < 2 {
		return nil, fmt.Errorf("%w: it has %d bytes, expected %d pages of %d bytes", fault.ErrDamaged, info.Size, m.pages, m.pageSize)
	}
	return &snapshot{f, m}, nil
}

// node is a branch or a leaf: a page with its overflow pages, or an inline bucket, which is stored
// within a value and has the ID 0.
type node struct {
	tree       *snapshot
	id, length uint64
	isBranch   bool
	count      int
	// head is the part of the node that is in memory, from its start. Its array is reused.
	head []byte
}

// element is a key of a node.
type element struct {
	key []byte
	// child is the page below the element of a branch.
	child uint64
	// flags, valueAt and valueLength describe the value of the element of a leaf.
	flags                uint32
	valueAt, valueLength uint64
}

// read replaces n by the node that starts at a page.
func (n *node) read(tree *snapshot, id uint64) error {
	if id >= tree.pages {
		return fmt.Errorf("%w: page %d is missing", fault.ErrDamaged, id)
	}
	*n = node{tree: tree, id: id, head: n.head[:0]}
	if err := n.extendHead(tree.pageSize); err != nil {
		return err
	}
	found, more := native.Uint64(n.head), uint64(native.Uint32(n.head[12:]))
	if found != id || id+more >= tree.pages {
		return fmt.Errorf("%w: page %d has the ID %d and %d overflow pages", fault.ErrDamaged, id, found, more)
	}
	n.length = (1 + more) * uint64(tree.pageSize)
	if n.length <= maxWholeNode {
		if err := n.extendHead(int(n.length)); err != nil {
			return err
		}
	}
	return n.parseHeader()
}

// readBucket replaces n by the root of the bucket that is the value of an element of a leaf.
func (n *node) readBucket(leaf *node, e element) error {
	if e.flags != bucketElement || e.valueLength < bucketHeader || e.valueLength > uint64(leaf.tree.pageSize) {
		return fmt.Errorf("%w: invalid element %.100q", fault.ErrDamaged, e.key)
	}
	value, err := leaf.value(e)
	if err != nil {
		return err
	}
	if root := native.Uint64(value); root != 0 {
		return n.read(leaf.tree, root)
	}
	inline := value[bucketHeader:]
	if len(inline) < pageHeader || native.Uint16(inline[8:]) != leafFlag {
		return fmt.Errorf("%w: invalid inline bucket %.100q", fault.ErrDamaged, e.key)
	}
	*n = node{tree: leaf.tree, length: uint64(len(inline)), head: append(n.head[:0], inline...)}
	return n.parseHeader()
}

func (n *node) parseHeader() error {
	flags := native.Uint16(n.head[8:])
	n.isBranch, n.count = flags == branchFlag, int(native.Uint16(n.head[10:]))
	if uint64(pageHeader+n.count*pageElement) > n.length || !n.isBranch && flags != leafFlag || n.isBranch && n.count == 0 {
		return fmt.Errorf("%w: invalid header of page %d", fault.ErrDamaged, n.id)
	}
	return nil
}

func (n *node) extendHead(length int) error {
	had := len(n.head)
	n.head = slices.Grow(n.head, length-had)[:length]
	return n.readAt(n.head[had:], uint64(had))
}

func (n *node) readAt(b []byte, at uint64) error {
	_, err := n.tree.file.ReadAt(b, int64(n.id)*int64(n.tree.pageSize)+int64(at))
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: page %d is truncated", fault.ErrDamaged, n.id)
	} else if err != nil {
		return readFailed(err)
	}
	return nil
}

// readFailed returns the error of a read, which is damage if it comes from the device.
func readFailed(err error) error {
	if vfs.IsUnreadable(err) {
		return fmt.Errorf("%w: %w", fault.ErrDamaged, err)
	}
	return err
}

// part returns bytes of the node. They are valid until n is replaced.
func (n *node) part(at, length uint64) ([]byte, error) {
	if at+length <= uint64(len(n.head)) {
		return n.head[at : at+length], nil
	}
	b := make([]byte, length)
	return b, n.readAt(b, at)
}

func (n *node) value(e element) ([]byte, error) { return n.part(e.valueAt, e.valueLength) }

// element returns the element with an index below n.count.
func (n *node) element(i int) (e element, err error) {
	at := uint64(pageHeader + i*pageElement)
	b, err := n.part(at, pageElement)
	if err != nil {
		return e, err
	}
	if n.isBranch {
		e.child = native.Uint64(b[8:])
	} else {
		e.flags, e.valueLength, b = native.Uint32(b), uint64(native.Uint32(b[12:])), b[4:]
	}
	pos, keyLength := uint64(native.Uint32(b)), uint64(native.Uint32(b[4:]))
	e.valueAt = at + pos + keyLength
	if e.valueAt+e.valueLength > n.length || keyLength == 0 || keyLength > maxKeyLength || pos < pageElement {
		return e, fmt.Errorf("%w: an element points outside page %d", fault.ErrDamaged, n.id)
	}
	e.key, err = n.part(at+pos, keyLength)
	return e, err
}

// search returns the last element whose key is at most name, or else the first. The element of an
// empty leaf is zero.
func (n *node) search(name []byte) (e element, failed error) {
	index := sort.Search(n.count-1, func(i int) bool {
		next, err := n.element(i + 1)
		if err != nil {
			failed = err
		}
		return bytes.Compare(next.key, name) > 0
	})
	if failed == nil && n.count > 0 {
		e, failed = n.element(index)
	}
	return e, failed
}
