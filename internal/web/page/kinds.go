package page

import (
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/report"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// maxKinds is the number of kinds of entities that the page lists.
	maxKinds = 20
	// maxKindHosts is the number of hosts that it names for each kind.
	maxKindHosts = 12
)

// kind is a kind of entities with its hosts.
type kind struct {
	Name  string `json:"name"`
	Hosts []host `json:"hosts"`
	// More is the number of hosts that are not listed.
	More int `json:"more"`
}

type host struct {
	Node     string `json:"node"`
	Draining bool   `json:"draining"`
}

// kindsOf groups the hosts of a report, which are sorted by kind. It also returns the number of
// hosts that no kind counts.
func kindsOf(r *status.Report) (kinds []kind, moreHosts int) {
	kinds = []kind{}
	for i, h := range r.EntityHosts {
		if i == 0 || h.Kind != r.EntityHosts[i-1].Kind {
			if len(kinds) == maxKinds {
				return kinds, r.MoreEntityHosts + len(r.EntityHosts) - i
			}
			name, _ := report.Truncate(status.OneLine(h.Kind))
			kinds = append(kinds, kind{Name: name})
		}
		k := &kinds[len(kinds)-1]
		if len(k.Hosts) < maxKindHosts {
			k.Hosts = append(k.Hosts, host{Node: status.OneLine(h.Node), Draining: h.State == string(entitykey.Draining)})
		} else {
			k.More++
		}
	}
	return kinds, r.MoreEntityHosts
}
