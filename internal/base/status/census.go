package status

import "fmt"

// Census is a count of the live keys of a member, grouped in three ways. Each list has the
// largest groups in descending order, and then one with an empty name for all other keys, if there
// are any. Names are printable UTF-8.
type Census struct {
	// Counted reports that a census has finished. It is false on a node that is no member, and on
	// release 0.5 and earlier.
	Counted bool `etf:"counted" json:"counted"`
	// Age is the time since the start of the census, in milliseconds; 0 if it is up to date.
	Age int64 `etf:"age" json:"age"`

	Buckets []Group `etf:"buckets" json:"buckets"`
	// Prefixes groups by bucket and first path segment, so it reveals parts of keys.
	Prefixes []Group `etf:"prefixes" json:"prefixes"`
	// Kinds has the records of entities, the messages and casts to them, and their receipts.
	Kinds []Group `etf:"kinds" json:"kinds"`
	// Rejected is the part of Kinds that rejected messages have. The doctor reports it.
	Rejected []Group `etf:"rejected" json:"-"`
}

// Group is the number of some keys, and their size as it counts toward the limit stored.
type Group struct {
	// Bucket is set only for a prefix.
	Bucket string `etf:"bucket" json:"bucket,omitempty"`
	Name   string `etf:"name" json:"name"`
	Keys   int64  `etf:"keys" json:"keys"`
	Bytes  int64  `etf:"bytes" json:"bytes"`
}

// IsNewerThan reports whether c is a later result than other, which may be none.
func (c *Census) IsNewerThan(other *Census) bool {
	return c.Counted && (!other.Counted || c.Age < other.Age)
}

// FormatBytes formats a size with a binary unit, as in "1.5 GiB".
func FormatBytes(n int64) string {
	text, size := fmt.Sprint(n, " B"), float64(n)
	for _, unit := range []string{"KiB", "MiB", "GiB", "TiB"} {
		size /= 1024
		if size >= 1 {
			text = fmt.Sprintf("%.1f %s", size, unit)
		}
	}
	return text
}
