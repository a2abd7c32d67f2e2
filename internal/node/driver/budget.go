package driver

import "sync/atomic"

// A Budget counts the bytes that are charged against a limit. The zero value is empty, and it is
// safe for concurrent use. The limit is an argument of Charge, because a bucket's actors can start
// before the node's limits are set.
type Budget struct{ used atomic.Int64 }

// Charge adds bytes, or returns false and adds nothing if the total would exceed limit.
func (b *Budget) Charge(bytes, limit int) bool {
	if b.used.Add(int64(bytes)) > int64(limit) {
		b.Refund(bytes)
		return false
	}
	return true
}

// Refund is the reverse of a successful Charge.
func (b *Budget) Refund(bytes int) { b.used.Add(-int64(bytes)) }

// Used returns the bytes that are charged.
func (b *Budget) Used() int { return int(b.used.Load()) }
