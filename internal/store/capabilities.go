package store

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Capabilities returns the capabilities of this version as a list of atoms.
func Capabilities() (atoms etf.List) {
	for _, c := range paxos.Supported() {
		atoms = append(atoms, etf.Atom(c))
	}
	return atoms
}
