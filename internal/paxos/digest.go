package paxos

// Digest is a hash of a set of votes and copies, independent of their order. A ballot carries one
// entry, so it covers no values. A merge relies on equal digests, so it has 128 bits. It is not
// cryptographic: nodes draw the ballots, and are trusted.
type Digest struct{ High, Low uint64 }

// DigestOf returns the digest of one entry, from its ballot and the low half of its key's Hash. All
// nodes must compute the same one.
func DigestOf(keyHash uint32, b Ballot) Digest {
	half := func(h uint64) uint64 {
		h = Mix(Mix(h) ^ b.Proposer.Incarnation)
		h = Mix(h ^ b.Counter)
		return Mix(h ^ uint64(keyHash))
	}
	name := Hash(Key(b.Proposer.Name))
	return Digest{High: half(name), Low: half(^name)}
}

// Add adds the entries of o to d.
func (d *Digest) Add(o Digest) {
	d.High += o.High
	d.Low += o.Low
}

// Remove reverses Add.
func (d *Digest) Remove(o Digest) {
	d.High -= o.High
	d.Low -= o.Low
}
