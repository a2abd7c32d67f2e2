package salvage

import (
	"cmp"
	"errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

var errGarbledKey = errors.New("the key of a damaged record is unreadable")

// reader is a disk.Reader.
type reader interface {
	Self() paxos.NodeID
	Member() paxos.MemberState
	Collected(paxos.Key) paxos.Ballot
	Has(paxos.Key) (bool, error)
	Record(paxos.Key) (paxos.KeyRecord, error)
	EachKey(func(paxos.Key) error) error
	Damage() error
	DamagedKeys() []paxos.Key
	LostState() error
	Close()
}

// An opener returns the reader of a path.
type opener func(path string) (reader, error)

// directory is the stored state of one node.
type directory struct {
	reader
	path string
	// config is the last configuration that the node has adopted; zero if there is none.
	config     *paxos.Config
	hasRecords bool
	// garbled has the damaged keys that no client can have written.
	garbled map[paxos.Key]bool
}

func openDirectory(path string, open opener) (*directory, error) {
	r, err := open(path)
	if err != nil {
		return nil, err
	}
	found := errors.New("found a key")
	err = r.EachKey(func(paxos.Key) error { return found })
	if err != nil && err != found {
		r.Close()
		return nil, err
	}
	d := &directory{reader: r, path: path, config: cmp.Or(r.Member().Config, &paxos.Config{}), hasRecords: err == found,
		garbled: make(map[paxos.Key]bool)}
	for _, key := range r.DamagedKeys() {
		if _, err := term.Decode(bucket.TermOf(key)); err != nil {
			d.garbled[key] = true
		}
	}
	return d, nil
}

// lostState is LostState, which includes that the key of a damaged record is unknown.
func (d *directory) lostState() error {
	if len(d.garbled) > 0 {
		return cmp.Or(d.LostState(), errGarbledKey)
	}
	return d.LostState()
}

// isWhole reports whether the directory has the last member state of its node, and the last record
// of each key that it does not report as damaged.
func (d *directory) isWhole() bool { return d.lostState() == nil }

// hasMerged reports whether the node has completed the merge that c requires of it, if any.
func (d *directory) hasMerged(c *paxos.Config) bool { return c.MergeEpoch(d.Self()) <= d.Member().Done }

// mergedEpoch returns an epoch such that the node has learned every entry that was chosen before
// it, or a successor; 0 if there is none.
func (d *directory) mergedEpoch() paxos.Epoch {
	if !d.hasMerged(d.config) {
		return 0
	}
	return d.config.MergeEpoch(d.Self())
}

// caughtUpEpoch is mergedEpoch, but also counts the passes of anti-entropy.
func (d *directory) caughtUpEpoch() paxos.Epoch { return max(d.mergedEpoch(), d.Member().CaughtUp) }

// isRetired reports whether the node has learned that it lost its seat, and keeps its records.
func (d *directory) isRetired() bool { return !d.config.Has(d.Self()) && d.Member().Done != 0 }

// lastEpoch returns the last epoch in which the node may have stored an entry.
func (d *directory) lastEpoch() paxos.Epoch {
	if d.isRetired() {
		return d.Member().Done
	}
	return d.config.Epoch
}
