package salvage

import (
	"cmp"
	"errors"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// directory is the stored state of one node.
type directory struct {
	*disk.Reader
	path string
	// config is the last configuration that the node has adopted; zero if there is none.
	config     *paxos.Config
	hasRecords bool
}

func openDirectory(path string) (*directory, error) {
	r, err := disk.OpenReader(path)
	if err != nil {
		return nil, err
	}
	found := errors.New("found a key")
	err = r.EachKey(func(paxos.Key) error { return found })
	if err != nil && err != found {
		r.Close()
		return nil, err
	}
	return &directory{Reader: r, path: path, config: cmp.Or(r.Member().Config, &paxos.Config{}), hasRecords: err == found}, nil
}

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

// isRetired reports whether the node has learned that it lost its seat, and keeps its records.
func (d *directory) isRetired() bool { return !d.config.Has(d.Self()) && d.Member().Done != 0 }

// lastEpoch returns the last epoch in which the node may have stored an entry.
func (d *directory) lastEpoch() paxos.Epoch {
	if d.isRetired() {
		return d.Member().Done
	}
	return d.config.Epoch
}
