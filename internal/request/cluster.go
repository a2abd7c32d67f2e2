package request

import (
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store"
)

// Resize is the argument of resize_cluster.
type Resize struct {
	Size int
	// Timeout is how long the node works on it, and Policy what it does without a quorum.
	Timeout time.Duration
	Policy  store.WithoutQuorum
	// Why says that an error is to be {Reason, Text}.
	Why bool
}

// ParseCluster reads a request to the cluster service: its name, and its
// argument, which is a Resize for resize_cluster, an etf.Pid for subscribe and
// unsubscribe, an int of 0 or more for changes, and a name for start_bucket and connect.
func ParseCluster(message any) (name string, arg any, err error) {
	if message, err = Opened(message); err != nil {
		return "", nil, bad("%v", err)
	}
	switch m := message.(type) {
	case etf.Atom:
		switch m {
		case "cluster_size", "nodes", "nodes_and_cluster_size", "quorum", "ping", "capabilities", "report", "clock":
			return string(m), nil, nil
		}
	case etf.Tuple:
		if len(m) > 1 && m[0] == etf.Atom("resize_cluster") {
			if r, ok, err := resize(m[1:]); ok {
				return "resize_cluster", r, err
			}
		} else if len(m) == 2 {
			if name, ok := m[0].(etf.Atom); ok && clusterArg(name, &m[1]) {
				return string(name), m[1], nil
			}
		}
	}
	return "", nil, bad("expected cluster_size, nodes, nodes_and_cluster_size, quorum, ping, capabilities, report, clock, "+
		"{resize_cluster, Size}, {resize_cluster, Size, Opts}, {changes, After}, {start_bucket, Name}, {connect, Node}, {subscribe, Pid} or {unsubscribe, Pid}, got %s", show(message))
}

// resize reads a size, and options if there are any. ok is false if it is neither.
func resize(args etf.Tuple) (r Resize, ok bool, err error) {
	size, ok := Integer(args[0])
	if !ok || size < 1 || size > 1<<10 || len(args) > 2 {
		return r, false, nil
	}
	q := Request{Name: "resize_cluster", Timeout: DefaultTimeout}
	if len(args) == 2 {
		err = q.options(args[1])
	}
	return Resize{Size: int(size), Timeout: q.Timeout, Policy: q.Query.Policy, Why: q.Why}, true, err
}

// clusterArg says whether an argument fits a request, and converts a number to an int, and a name
// to a string.
func clusterArg(name etf.Atom, arg *etf.Term) bool {
	switch name {
	case "changes":
		n, ok := Integer(*arg)
		*arg = int(n)
		return ok && n >= 0
	case "start_bucket": // by the name that Go has for it, too
		bucket, ok := bucketName(*arg)
		*arg = strings.TrimPrefix(bucket, "Elixir.")
		return ok && *arg != ""
	case "connect":
		node, ok := (*arg).(etf.Atom)
		*arg = string(node)
		return ok
	case "subscribe", "unsubscribe":
		_, ok := (*arg).(etf.Pid)
		return ok
	}
	return false
}
