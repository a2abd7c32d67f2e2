package dist

import (
	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
)

// serveRPC replies to a spawn request of erpc:call that a local process offers as an ergoext.RPC,
// and reports whether it did. The Erlang clients of releases 0.1 and 0.2 look up singletons that
// way.
//
// erpc spawns erpc:execute_call(Tag, Module, Function, Args) with a monitor, and expects the exit
// reason {Tag, return, Result}. No process is needed for that: the reply names a pid that is never
// assigned.
func (c *connection) serveRPC(m control.Message, request payload) bool {
	if m.Spawn.Module != "erpc" || m.Spawn.Function != "execute_call" || !m.Spawn.Monitor || !c.has(shake.ExitPayload) {
		return false
	}
	decoded, _ := term.Decode(request.keep(request.b))
	args, _ := decoded.(etf.List)
	if len(args) != 4 {
		return false
	}
	arguments, _ := args[3].(etf.List)
	if len(arguments) != 1 {
		return false
	}
	pid, _ := arguments[0].(etf.Pid)
	p := c.wire.process(pid)
	if p == nil {
		return false
	}
	rpc, offered := p.Env(ergoext.RPCKey).(ergoext.RPC)
	if !offered || args[1] != etf.Term(rpc.Module) || args[2] != etf.Term(rpc.Function) {
		return false
	}
	spawned := control.Who{Pid: c.wire.probePid()}
	c.signal(control.Message{Op: control.SpawnReply, Ref: m.Ref, To: m.From, Spawn: &control.Spawn{Result: spawned, Monitor: true}})
	c.post(control.Message{Op: control.MonitorExit, Ref: m.Ref, From: spawned, To: m.From, Payload: true},
		etf.Tuple{args[0], etf.Atom("return"), rpc.Result()}, false)
	return true
}
