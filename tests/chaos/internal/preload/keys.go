package preload

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/term"
)

// The sizes of values, in bytes.
const (
	minSmall, maxSmall   = 8, 100
	minMedium, maxMedium = 2 << 10, 16 << 10
	large                = 256 << 10
)

// kind says how a key is stored, and what the run does with it.
type kind string

// The kinds. The last two are mutable keys that change once, so their change is safe to repeat.
const (
	permanent   kind = "permanent"
	mutable     kind = "mutable"
	overwritten kind = "overwritten"
	deleted     kind = "deleted"
)

// kinds has each kind as often as it is likely.
var kinds = []kind{permanent, permanent, permanent, mutable, mutable, overwritten, deleted}

// key is a preloaded key with its expected state.
type key struct {
	name string
	kind kind
	// value is nil after a delete.
	value []byte
}

func (k *key) changes() bool { return k.kind == overwritten || k.kind == deleted }

func (k *key) target() string { return "/v1/kv/" + k.name + "?bucket=" + Bucket }

// generate returns keys in random order whose values have at least total bytes after all deletes.
// A few are large, and two thirds of the others are small. The values cannot be compressed.
func generate(total int) (keys []*key) {
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	for i := 0; total > 0; i++ {
		size := minSmall + random.IntN(maxSmall-minSmall)
		switch {
		case i < len(kinds):
			size = large
		case i%3 == 0:
			size = minMedium + random.IntN(maxMedium-minMedium)
		}
		k := &key{kind: kinds[i%len(kinds)], value: make([]byte, size)}
		k.name = fmt.Sprint(k.kind, "/", i)
		_, _ = source.Read(k.value) // it cannot fail
		keys = append(keys, k)
		if k.kind != deleted {
			total -= size
		}
	}
	random.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	return keys
}

// checksum returns what a node reports for a value that it stores.
func checksum(value []byte) uint32 {
	encoded, _ := term.Encode(value) // every binary has an encoding
	return crc32.ChecksumIEEE(encoded)
}

// difference has the names of the keys in which a node differs from the expected state.
type difference struct{ missing, wrong, undeleted []string }

func compare(keys []*key, stored map[string]uint32) (d difference) {
	for _, k := range keys {
		switch sum, isStored := stored[k.name]; {
		case k.value == nil && isStored:
			d.undeleted = append(d.undeleted, k.name)
		case k.value != nil && !isStored:
			d.missing = append(d.missing, k.name)
		case k.value != nil && sum != checksum(k.value):
			d.wrong = append(d.wrong, k.name)
		}
	}
	return d
}

// String counts the keys and names some, or returns "" if there are none.
func (d difference) String() string {
	if len(d.missing)+len(d.wrong)+len(d.undeleted) == 0 {
		return ""
	}
	some := func(names []string) string { return fmt.Sprint(len(names), " ", names[:min(len(names), 3)]) }
	return fmt.Sprintf("missing keys: %s; wrong values: %s; deleted keys: %s", some(d.missing), some(d.wrong), some(d.undeleted))
}
