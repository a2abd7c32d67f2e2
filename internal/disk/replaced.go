package disk

import "github.com/paxoskv/paxoskv/internal/paxos"

// A vote replaces the value of a key before the node learns its outcome. If a partition begins in
// between, stale reads need the earlier value. So the store offers each long value to the node
// before it overwrites that value.

// A Replacer is a Store that offers the values that it overwrites.
type Replacer interface {
	// OnReplace sets the function that gets long values while ReadValues still finds them. It may
	// run on several goroutines, and must not keep its argument. Call OnReplace before Append.
	OnReplace(func([]Replaced))
}

// Replaced is a vote that is about to be overwritten or deleted.
type Replaced struct {
	Key    paxos.Key
	stored change
}

// Entry returns a copy of the entry, or nil if it is damaged.
func (r Replaced) Entry() *paxos.Entry {
	w, err := readKey(r.stored.name, r.stored.value)
	if err != nil {
		return nil
	}
	return w.Record.Held.Entry
}

// OnReplace implements Replacer.
func (s *disk) OnReplace(f func([]Replaced)) { s.onReplace = f }

// appendReplaced adds the former value of a name if it is a long vote. sealed may be empty.
func appendReplaced(all []Replaced, name, sealed []byte) []Replaced {
	if len(sealed) <= paxos.MaxInlineBytes || !isVote(name) {
		return all
	}
	key, _, _, err := splitRecord(name, sealed[sealLength:])
	if err != nil { // the name is not that of a record
		return all
	}
	return append(all, Replaced{key, change{name, sealed}})
}

// isVote reports whether a name may be that of a vote.
func isVote(name []byte) bool { return name[len(name)-1] == partHeld }

// offerReplaced calls the function of OnReplace.
func (s *disk) offerReplaced(all []Replaced) {
	if len(all) > 0 && s.onReplace != nil {
		s.onReplace(all)
	}
}
