package driver

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// CheckWritable returns the error with which this node's cluster refuses writes, or nil. The core
// checks puts, swaps and deletes itself.
func (d *Driver) CheckWritable() (err error) {
	d.View(func(v machine.View) {
		if len(v.InOlderCluster()) > 0 {
			err = olderClusterError(v)
		}
	})
	return err
}

// olderClusterError returns the error of a write that has ended as paxos.Refused.
func olderClusterError(v machine.View) error {
	return fmt.Errorf("%w: this cluster accepts no writes, because it has met an older cluster (%s), whose keys it lacks; "+
		"run paxoskv doctor, and see docs/operating/split-cluster.md", status.ErrRefused, strings.Join(v.InOlderCluster(), ", "))
}
