package report

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// The census finds the host keys of entities, and each report reads only those. A watch would be
// more current, but it would make the node follow every key of the bucket.

// maxHosts is the number of hosts in a report.
const maxHosts = 1000

// hostKey is a host key that a census has found.
type hostKey struct {
	key paxos.Key
	entitykey.Host
}

// hostKeys collects the host keys during a census.
type hostKeys []hostKey

// isHostPrefix reports whether an encoded term begins like a host key.
var isHostPrefix, _ = term.Prefix(entitykey.AllHosts()) // the prefix is a valid constant

// add adds a key of the default bucket, if it is a host key.
func (all *hostKeys) add(key paxos.Key) {
	encoded := bucket.TermOf(key)
	if !isHostPrefix(string(encoded)) {
		return
	}
	if host, ok := entitykey.ParseHostKey(encoded); ok {
		*all = append(*all, hostKey{key, host})
	}
}

// first returns the first maxHosts keys by kind and node, and the number of the others.
func (all hostKeys) first() (_ hostKeys, omitted int) {
	slices.SortFunc(all, func(a, b hostKey) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Pid.Node, b.Pid.Node), cmp.Compare(a.key, b.key))
	})
	kept := min(len(all), maxHosts)
	return slices.Clone(all[:kept]), len(all) - kept
}

// current returns the hosts whose keys are still live.
func (all hostKeys) current(s *bucket.Store) (hosts []status.EntityHost) {
	if len(all) == 0 {
		return nil
	}
	entries := make([]*paxos.Entry, len(all))
	s.Driver.View(func(v machine.View) {
		for i, h := range all {
			entries[i] = v.Entry(h.key)
		}
	})
	for i, h := range all {
		if entries[i].Live() {
			state := entitykey.HostState(term.Raw(entries[i].Value))
			hosts = append(hosts, status.EntityHost{Kind: string(h.Kind), Node: string(h.Pid.Node), State: string(state)})
		}
	}
	return hosts
}
