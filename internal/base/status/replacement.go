package status

// Replacement is a change of the configuration in which a node has taken the seat of a member with
// another name.
type Replacement struct {
	// Epoch is the epoch in which the last of New took its seat; 0 if there is no replacement.
	Epoch uint64 `etf:"epoch" json:"epoch"`
	// Old has the former members, and New their successors. Each has one name, unless the node has
	// adopted several changes at once.
	Old []string `etf:"old" json:"old"`
	New []string `etf:"new" json:"new"`
	// At is when the first node adopted the change, in Unix milliseconds; 0 if that is unknown.
	At int64 `etf:"at" json:"at"`
}

// Exists reports whether r describes a replacement.
func (r Replacement) Exists() bool { return r.Epoch != 0 }

// Latest returns the later of two replacements in one cluster. Of two reports of the same one it
// returns the earlier, because a node that was disconnected adopts the change late.
func (r Replacement) Latest(other Replacement) Replacement {
	isEarlierReport := other.At != 0 && (r.At == 0 || other.At < r.At)
	if other.Epoch > r.Epoch || other.Epoch == r.Epoch && isEarlierReport {
		return other
	}
	return r
}
