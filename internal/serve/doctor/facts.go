package doctor

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Facts is a snapshot of what is known about a cluster.
type Facts struct {
	// Nodes has one element for each node that was requested or that a report mentions, sorted by
	// name.
	Nodes []Node `json:"nodes"`
	// Mappers has the EPMD state of each host on which a node was looked up.
	Mappers []Mapper `json:"mappers"`
}

// Node is the result of requesting one node's status report.
type Node struct {
	Name string `json:"name"`
	// Asked reports that the caller named the node or found it in EPMD, as opposed to finding it
	// only in another node's report.
	Asked bool `json:"asked"`
	// Reach is the outcome of the request, and Why is the text of the error, if any.
	Reach Reach  `json:"reach"`
	Why   string `json:"why,omitempty"`
	// Err is the connection error behind Why, if there is one.
	Err error `json:"-"`
	// Address is the address that was tried; "" if none is known.
	Address string `json:"address,omitempty"`
	// Report is the node's status report; nil if it sent none.
	Report *status.Report `json:"report,omitempty"`
	// Ahead is how far the node's clock is ahead of the local clock, and Doubt is the uncertainty
	// of that measurement.
	Ahead time.Duration `json:"ahead,omitempty"`
	Doubt time.Duration `json:"doubt,omitempty"`
	// OTP is the major OTP version of an Erlang node; "" for other nodes.
	OTP string `json:"otp,omitempty"`
}

// Mapper is the result of querying one host's EPMD: the registered nodes, or the error.
type Mapper struct {
	Host  string         `json:"host"`
	Err   string         `json:"err,omitempty"`
	Ports map[string]int `json:"ports,omitempty"` // by node name, including the host
}

// Reach is the outcome of an attempt to connect to a node and fetch its status report.
type Reach string

// The outcomes. The first three apply to a connected node. The others are connection failures,
// which package dist documents.
const (
	Answers Reach = "answers"  // The node sent its report.
	NoStore Reach = "no store" // The node is an Erlang node or runs no store.
	Mute    Reach = "mute"     // The node is connected but did not reply in time.

	Unregistered = Reach(dist.ReachUnregistered)
	Unmapped     = Reach(dist.ReachUnmapped)
	Unplaced     = Reach(dist.ReachUnplaced)
	Refused      = Reach(dist.ReachRefused)
	Unreachable  = Reach(dist.ReachUnreachable)
	Silent       = Reach(dist.ReachSilent)
	HungUp       = Reach(dist.ReachHungUp)
	Cookie       = Reach(dist.ReachCookie)
	Misnamed     = Reach(dist.ReachMisnamed)
	Taken        = Reach(dist.ReachTaken)
	Barred       = Reach(dist.ReachBarred)
	Old          = Reach(dist.ReachOld)
	Odd          = Reach(dist.ReachOdd) // Any other error; see Node.Why.
)

// Take records a node's reply to a report request, and derives the clock offset from it.
func (n *Node) Take(a ergoext.Reply) {
	r, err := status.Parse(a.Term)
	if err != nil {
		n.Reach, n.Why = Odd, err.Error()
		return
	}
	n.Reach, n.OTP, n.Report = Answers, "", &r
	n.Ahead, n.Doubt = a.Ahead(r.Now)
}

// Sort sorts the nodes by name, as the Node method requires.
func (f *Facts) Sort() {
	slices.SortFunc(f.Nodes, func(a, b Node) int { return Compare(a.Name, b.Name) })
}

// Node returns the named node, or nil. The nodes must be sorted.
func (f *Facts) Node(name string) *Node {
	i, found := slices.BinarySearchFunc(f.Nodes, name, func(n Node, name string) int { return Compare(n.Name, name) })
	if !found {
		return nil
	}
	return &f.Nodes[i]
}

// Compare orders node names by host and then in natural order, so that node2 precedes node10.
func Compare(a, b string) int {
	x, hostX, _ := strings.Cut(a, "@")
	y, hostY, _ := strings.Cut(b, "@")
	stemX, stemY := strings.TrimRight(x, "0123456789"), strings.TrimRight(y, "0123456789")
	return cmp.Or(strings.Compare(hostX, hostY), strings.Compare(stemX, stemY), cmp.Compare(len(x), len(y)),
		strings.Compare(x, y), strings.Compare(a, b))
}

// Host returns the host part of a node name.
func Host(node string) string {
	_, host, _ := strings.Cut(node, "@")
	return host
}
