package ergoext

import (
	"bytes"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/term"
)

// This file answers the requests of OTP's modules sys and supervisor, which ergo ignores. The
// replies contain only terms that ergo's codec encodes correctly.

// Inspectable is implemented by the State of a Server that has something to show to sys:get_state.
type Inspectable interface{ SystemState() etf.Map }

// maxSystemBytes is the size of the largest encoded request that is decoded. A fun in
// sys:replace_state may be large.
const maxSystemBytes = 64 << 10

// systemMessage is {system, From, Request}.
type systemMessage struct {
	from    gen.ServerFrom
	request etf.Term
}

// parseSystem decodes a system message, which may be encoded.
func parseSystem(message any) (m systemMessage, ok bool) {
	if raw, encoded := message.(term.Raw); encoded {
		const headBytes = 12 // the version, a tuple header and the longest encoding of the atom
		if len(raw) > maxSystemBytes || !bytes.Contains(raw[:min(len(raw), headBytes)], []byte("system")) {
			return m, false
		}
		message, _ = term.Decode(raw)
	}
	t, _ := message.(etf.Tuple)
	if len(t) != 3 || t[0] != etf.Term(etf.Atom("system")) {
		return m, false
	}
	m.request = t[2]
	m.from, ok = parseFrom(t[1])
	return m, ok
}

// serve replies to the message as a gen_server with the given state does. more is appended to the
// last list of its status. serve returns the exit reason after sys:terminate, and otherwise "".
func (m systemMessage) serve(p gen.Process, state etf.Map, more ...etf.Term) (reason string) {
	var result etf.Term
	switch name, args := splitRequest(m.request); {
	case name == "get_state":
		// sys of OTP 27 requires this form. That of OTP 25.2 expects the bare state and returns any
		// reply, and a request does not reveal its version.
		result = etf.Tuple{etf.Atom("ok"), state}
	case name == "get_status":
		result = statusOf(p, state, more)
	case name == "terminate" && len(args) == 1:
		result, reason = etf.Atom("ok"), term.Format(args[0])
	default:
		result = etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("unknown_system_msg"), name}}
	}
	reply(p, m.from, result)
	return reason
}

// splitRequest returns the name and the arguments of a request that is an atom, or a tuple that
// starts with one.
func splitRequest(request etf.Term) (name etf.Atom, args []etf.Term) {
	if t, _ := request.(etf.Tuple); len(t) > 0 {
		request, args = t[0], t[1:]
	}
	name, _ = request.(etf.Atom)
	return name, args
}

// statusOf returns the result of sys:get_status. As in OTP, a process without a parent is its own.
func statusOf(p gen.Process, state etf.Map, more etf.List) etf.Term {
	parent, title, running := p.Self(), p.Name(), etf.Atom("running")
	if above := p.Parent(); above != nil {
		parent = above.Self()
	}
	if title == "" {
		title = p.Self().String()
	}
	sections := append(etf.List{
		etf.Tuple{etf.Atom("header"), etf.Charlist("Status for generic server " + title)},
		etf.Tuple{etf.Atom("data"), etf.List{etf.Tuple{"Status", running}, etf.Tuple{"Parent", parent}, etf.Tuple{"Logged events", etf.List{}}}},
		etf.Tuple{etf.Atom("data"), etf.List{etf.Tuple{"State", state}}},
	}, more...)
	return etf.Tuple{etf.Atom("status"), p.Self(), etf.Tuple{etf.Atom("module"), etf.Atom("gen_server")},
		etf.List{etf.List{}, running, parent, etf.List{}, sections}}
}

// reply sends the reply to a call, as gen.ServerProcess.SendReply does. It fails only if the caller
// is gone.
func reply(p gen.Process, to gen.ServerFrom, result etf.Term) {
	if to.ReplyByAlias {
		_ = p.Send(etf.Alias(to.Ref), etf.Tuple{etf.ListImproper{etf.Atom("alias"), to.Ref}, result})
	} else {
		_ = p.Send(to.Pid, etf.Tuple{to.Ref, result})
	}
}

// module stands for the callback module of a process, which a Go process does not have.
const module = etf.Atom("ergo")

// ServeSupervisor handles a message to the supervisor p: a system message, or a call of module
// supervisor. It ignores other messages. children returns the children in the order of their
// starts. The result is the exit reason after sys:terminate, and otherwise "".
func ServeSupervisor(p gen.Process, strategy gen.SupervisorStrategy, children func() []gen.Process, message any) (reason string) {
	if m, ok := parseSystem(message); ok {
		return m.serve(p, etf.Map{
			etf.Atom("strategy"): etf.Atom(strategy.Type), etf.Atom("children"): whichChildren(children()),
			// In ergo, an intensity of N allows N-1 restarts.
			etf.Atom("intensity"): int(strategy.Intensity) - 1, etf.Atom("period"): int(strategy.Period),
		}, etf.Tuple{etf.Atom("supervisor"), etf.List{etf.Tuple{"Callback", module}}})
	}
	call, _ := message.(etf.Tuple)
	if len(call) != 3 || call[0] != etf.Term(etf.Atom("$gen_call")) {
		return ""
	}
	from, ok := parseFrom(call[1])
	if !ok {
		return ""
	}
	request := call[2]
	if raw, encoded := request.(term.Raw); encoded && len(raw) <= maxSystemBytes {
		request, _ = term.Decode(raw)
	}
	switch name, _ := request.(etf.Atom); name {
	case "which_children":
		reply(p, from, whichChildren(children()))
	case "count_children":
		reply(p, from, countChildren(children()))
	default:
		reply(p, from, etf.Tuple{etf.Atom("error"), etf.Atom("unsupported")})
	}
	return ""
}

// whichChildren returns {Id, Child, Type, Modules} for each child, the last one first as in OTP. Id
// is the child's registered name.
func whichChildren(children []gen.Process) etf.List {
	all := etf.List{}
	for _, c := range slices.Backward(children) {
		var id, pid, kind etf.Term = etf.Atom(c.Name()), c.Self(), etf.Atom("worker")
		if c.Name() == "" {
			id = etf.Atom("undefined")
		}
		if !c.IsAlive() {
			pid = etf.Atom("restarting")
		}
		if IsSupervisor(c) {
			kind = etf.Atom("supervisor")
		}
		all = append(all, etf.Tuple{id, pid, kind, etf.List{module}})
	}
	return all
}

func countChildren(children []gen.Process) etf.List {
	active, supervisors := 0, 0
	for _, c := range children {
		if c.IsAlive() {
			active++
		}
		if IsSupervisor(c) {
			supervisors++
		}
	}
	return etf.List{etf.Tuple{etf.Atom("specs"), len(children)}, etf.Tuple{etf.Atom("active"), active},
		etf.Tuple{etf.Atom("supervisors"), supervisors}, etf.Tuple{etf.Atom("workers"), len(children) - supervisors}}
}

// IsSupervisor reports whether p is a running supervisor. p may be nil.
func IsSupervisor(p gen.Process) bool {
	if p == nil {
		return false
	}
	_, yes := p.Behavior().(gen.SupervisorBehavior)
	return yes
}
