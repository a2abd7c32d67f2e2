package term

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"
)

// cachedAtom is a decoded atom. value is the result of atomValue, whose conversion to an interface
// allocates too.
type cachedAtom struct {
	name  etf.Atom
	value any
}

// atomCache is a direct-mapped cache of recently decoded atoms. Most messages repeat a few atoms,
// such as option and node names. Its size is fixed, because peers choose the atoms.
var (
	atomCache [512]atomic.Pointer[cachedAtom]
	atomSeed  = maphash.MakeSeed()
)

// internAtom returns the atom with a name, without an allocation if it is cached. It does not
// retain name.
func internAtom(name []byte) *cachedAtom {
	slot := &atomCache[maphash.Bytes(atomSeed, name)%uint64(len(atomCache))]
	a := slot.Load()
	if a == nil || string(a.name) != string(name) {
		a = &cachedAtom{name: etf.Atom(name)}
		a.value = atomValue(a.name)
		slot.Store(a)
	}
	return a
}
