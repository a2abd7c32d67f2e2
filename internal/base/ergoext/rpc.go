package ergoext

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// RPCKey is the key of an RPC in the environment of a process.
const RPCKey gen.EnvKey = "paxoskv:RPC"

// RPC lets a process serve erpc:call(Node, Module, Function, [Pid]), where Pid is that process.
// Package dist calls Result on a connection's reader, so it must not block.
type RPC struct {
	Module, Function etf.Atom
	Result           func() etf.Term
}
