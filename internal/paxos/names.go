package paxos

import (
	"encoding/binary"
	"strings"
)

// A name is the only kind of key that returns to its holder after an erasure. It may do so only if
// no other holder has had it in between. The tombstone of a name therefore keeps the erased value,
// which identifies the holder, and is retained for Timing.Retain. A put with Request.Reclaim
// creates its entry only over that value. See "Reclaiming names" in docs/internals/protocol.md.

// namePrefix begins the canonical encoding of the term {paxos_kv_names, Name}.
const namePrefix = "\x83\x68\x02\x77\x0epaxos_kv_names"

// MaxNameValueBytes is far above the size of a name's value, which is two pids. A longer value is
// not that of a name.
const MaxNameValueBytes = 4 << 10

// NameRetention is the default of Timing.Retain, in milliseconds. It covers a partition of ten
// minutes, the reconnection and the claims of very many names.
const NameRetention = 15 * 60 * 1000

// IsName reports whether key is that of a name, in any bucket. A key begins with its bucket's name,
// which is length-prefixed.
func IsName(key Key) bool {
	n, used := binary.Uvarint([]byte(key[:min(len(key), binary.MaxVarintLen64)]))
	return used > 0 && n <= uint64(len(key)-used) && strings.HasPrefix(string(key[used+int(n):]), namePrefix)
}

// IsInternal reports whether a key belongs to the store's own bucket, whose name is empty.
func IsInternal(key Key) bool { return key != "" && key[0] == 0 }

// IsRetained reports whether e is a tombstone that keeps the value of the name that it erased. e
// may be nil.
func (e *Entry) IsRetained() bool { return e != nil && e.Tombstone && e.Value != "" }
