package agent

import (
	"encoding/gob"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Config is the configuration of a node.
type Config struct {
	Name, Cookie string
	// Listen is "host:port"; Addresses are those of all nodes of the test.
	Listen    string
	Addresses map[string]string
	// EPMD is the port of the port mapper; 0 means none.
	EPMD uint16
	// Connect names the nodes that this one dials, and keeps dialling.
	Connect []string
	Size    int
	Timing  paxos.Timing
	Limits  store.Limits
	// Silence is how long a peer may be silent before it is disconnected; 0 means the
	// default of package dist.
	Silence time.Duration
	// Disk is the folder for the data that the node keeps over restarts; empty means
	// none.
	Disk string
	// Emptiable names the emptiable buckets that the node starts.
	Emptiable []string
	// Stock starts the node with ergo's own network code.
	Stock bool
}

// Options are the options of a call of the API; the zero Options mean none.
type Options struct {
	Bucket   string // empty means the default bucket
	PIDs     []etf.Pid
	Nodes    []string
	Keys     []any // atoms, strings and numbers
	Until    time.Time
	Stale    bool
	FailFast bool
	Timeout  time.Duration // of the context
}

// Request is a call of Put, Get or Release.
type Request struct {
	Key, Value term.Raw
	Rev        paxoskv.Rev // of the entry that Release erases
	Options
}

// Reply is the result of a Request. Of its Entry only Raw has the value.
type Reply struct {
	paxoskv.Entry
	Err *Error
	// Began and Ended are when the call began and ended, in the time of Now.
	Began, Ended int64
}

func init() { gob.Register(etf.Atom("")) }

// End says which process has to end, and how.
type End struct {
	PID etf.Pid
	// Kill ends it as an untrappable kill does, without its Terminate; otherwise it exits
	// with Reason.
	Kill   bool
	Reason string
}
