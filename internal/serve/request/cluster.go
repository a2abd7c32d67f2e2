package request

import (
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// The requests to the cluster service that are plain atoms.
type (
	// ClusterSize is cluster_size.
	ClusterSize struct{}
	// Nodes is nodes.
	Nodes struct{}
	// NodesAndClusterSize is nodes_and_cluster_size.
	NodesAndClusterSize struct{}
	// ClusterInfo is cluster_info.
	ClusterInfo struct{}
	// Quorum is quorum.
	Quorum struct{}
	// StoreStopped is store_stopped.
	StoreStopped struct{}
	// Ping is ping.
	Ping struct{}
	// Capabilities is capabilities.
	Capabilities struct{}
	// Report is report.
	Report struct{}
	// Clock is clock.
	Clock struct{}
	// Scrub is scrub.
	Scrub struct{}
)

var clusterAtoms = map[etf.Atom]any{
	"cluster_size": ClusterSize{}, "nodes": Nodes{}, "nodes_and_cluster_size": NodesAndClusterSize{}, "quorum": Quorum{},
	"ping": Ping{}, "capabilities": Capabilities{}, "report": Report{}, "clock": Clock{}, "cluster_info": ClusterInfo{},
	"store_stopped": StoreStopped{}, "scrub": Scrub{},
}

// The requests to the cluster service that have one argument.
type (
	// Changes is {changes, After}.
	Changes struct{ After uint64 }
	// StartBucket is {start_bucket, Name}. Name has no prefix "Elixir.".
	StartBucket struct{ Name string }
	// Connect is {connect, Node}.
	Connect struct{ Node string }
	// CapabilitiesOf is {capabilities, Member}.
	CapabilitiesOf struct{ Node string }
	// Subscribe is {subscribe, Pid}.
	Subscribe struct{ PID etf.Pid }
	// Unsubscribe is {unsubscribe, Pid}.
	Unsubscribe struct{ PID etf.Pid }
)

// Resize is {resize_cluster, Size} or {resize_cluster, Size, Opts}.
type Resize struct {
	Size    int
	Timeout time.Duration
	// Policy selects the behaviour without a quorum.
	Policy driver.WithoutQuorum
	// Why requests errors as {Reason, Text}.
	Why bool
}

// maxClusterSize is the largest size that resize_cluster accepts.
const maxClusterSize = 1 << 10

// Reply returns the reply to a resize with this result.
func (r Resize) Reply(err error) etf.Term {
	if err != nil && r.Why {
		return Explained(err)
	}
	return Result(err)
}

// ParseCluster decodes a request to the cluster service as one of the types in this file or in
// stopping.go.
func ParseCluster(message any) (r any, err error) {
	if message, err = Opened(message); err != nil {
		return nil, bad("%v", err)
	}
	switch m := message.(type) {
	case etf.Atom:
		r = clusterAtoms[m]
	case etf.Tuple:
		if len(m) > 1 && m[0] == etf.Atom("resize_cluster") {
			r, err = parseResize(m[1:])
		} else if len(m) == 2 {
			name, _ := m[0].(etf.Atom)
			r = parseWithArgument(name, m[1])
		}
	}
	if r != nil || err != nil {
		return r, err
	}
	return nil, bad("expected cluster_size, nodes, nodes_and_cluster_size, cluster_info, quorum, ping, capabilities, report, clock, scrub, "+
		"{resize_cluster, Size}, {resize_cluster, Size, Opts}, {changes, After}, {start_bucket, Name}, {connect, Node}, {capabilities, Member}, "+
		"{stop_status, Nodes}, {notify_stop, Pid}, {subscribe, Pid} or {unsubscribe, Pid}, got %s", show(message))
}

// parseResize decodes the arguments of resize_cluster. It returns nil and no error unless they are
// a valid size and at most one more term.
func parseResize(args etf.Tuple) (any, error) {
	size, ok := Integer(args[0])
	if !ok || size < 1 || size > maxClusterSize || len(args) > 2 {
		return nil, nil
	}
	var opts any = etf.List{}
	if len(args) == 2 {
		opts = args[1]
	}
	o := newParsed(&resizeSignature)
	if err := o.readOptions(opts); err != nil {
		return nil, err
	}
	return Resize{Size: int(size), Timeout: o.Timeout, Policy: o.Query.Policy, Why: o.Why}, nil
}

// parseWithArgument decodes {name, arg}, or returns nil if that is not a valid request.
func parseWithArgument(name etf.Atom, arg any) any {
	switch name {
	case "changes":
		if n, ok := Integer(arg); ok && n >= 0 {
			return Changes{uint64(n)}
		}
	case "start_bucket":
		if bucket, ok := bucketName(arg); ok && bucket != "Elixir." {
			return StartBucket{strings.TrimPrefix(bucket, "Elixir.")}
		}
	case "connect":
		if node, ok := arg.(etf.Atom); ok {
			return Connect{string(node)}
		}
	case "capabilities":
		if node, ok := arg.(etf.Atom); ok {
			return CapabilitiesOf{string(node)}
		}
	case "subscribe":
		if pid, ok := arg.(etf.Pid); ok {
			return Subscribe{pid}
		}
	case "unsubscribe":
		if pid, ok := arg.(etf.Pid); ok {
			return Unsubscribe{pid}
		}
	case "notify_stop":
		if pid, ok := arg.(etf.Pid); ok {
			return NotifyStop{pid}
		}
	case "stop_status":
		return parseStopStatus(arg)
	}
	return nil
}
