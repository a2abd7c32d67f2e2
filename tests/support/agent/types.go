package agent

import (
	"encoding/gob"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Config is the configuration of a node.
type Config struct {
	Name, Cookie string
	// Listen is "host:port"; Addresses are those of all nodes of the test.
	Listen    string
	Addresses map[string]string
	// EPMD is the port of EPMD; 0 disables it.
	EPMD uint16
	// Connect lists the nodes that this node dials and redials.
	Connect []string
	Size    int
	Timing  paxos.Timing
	Limits  driver.Limits
	// Silence is the silence timeout; 0 selects the default of package dist.
	Silence time.Duration
	// Disk is the data directory; empty selects an in-memory node.
	Disk string
	// Buckets and Emptiable name the ordinary and the emptiable buckets that the node starts.
	Buckets, Emptiable []string
	// HTTP, unless it is empty, is the address of the HTTP server, whose clients must send
	// WriteToken.
	HTTP, WriteToken string
	// Stock selects ergo's own network stack instead of package dist.
	Stock bool
}

// Options are the options of an API call. The zero value selects none.
type Options struct {
	Bucket   string // empty means the default bucket
	PIDs     []etf.Pid
	Nodes    []string
	Keys     []any // atoms, strings and numbers
	Until    time.Time
	Mutable  bool
	Stale    bool
	FailFast bool
	Timeout  time.Duration // of the context
}

// Request is a call on a key.
type Request struct {
	Key, Value term.Raw
	Rev        paxoskv.Rev // of the entry to release or change
	Options
}

// Reply is the result of a Request. The entry's value is only in Raw.
type Reply struct {
	paxoskv.Entry
	Err *Error
	// Began and Ended are the times at which the call started and returned, as reported by Now.
	Began, Ended int64
}

func init() { gob.Register(etf.Atom("")) }

// End is a request to terminate a process.
type End struct {
	PID etf.Pid
	// Kill selects an untrappable kill, which skips Terminate. Otherwise the process exits with
	// Reason.
	Kill   bool
	Reason string
}
