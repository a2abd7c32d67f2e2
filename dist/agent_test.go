package dist_test

import (
	"fmt"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// agent echoes calls, records other messages, and runs functions passed to Direct.
type agent struct{ gen.Server }

// agentState is what an agent has received, in order, as text.
type agentState struct {
	log []string
}

func (*agent) Init(process *gen.ServerProcess, args ...etf.Term) error {
	process.State = &agentState{}
	return nil
}

// HandleCall echoes, unless the message is a request for serve.
func (*agent) HandleCall(process *gen.ServerProcess, _ gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	if raw, ok := message.(dist.Raw); ok && len(raw) < 1<<20 {
		if v, err := term.Decode(raw); err == nil {
			if t, ok := v.(etf.Tuple); ok && len(t) == 3 && t[0] == etf.Atom("wish") {
				return serve(process, t[1].(etf.Atom), t[2]), gen.ServerStatusOK
			}
		}
	}
	return message, gen.ServerStatusOK
}

// serve sends, calls, monitors or links on behalf of a remote caller.
func serve(process *gen.ServerProcess, wish etf.Atom, with any) etf.Term {
	pids, _ := with.(etf.List)
	if pid, ok := with.(etf.Pid); ok {
		pids = etf.List{pid}
	}
	for _, p := range pids {
		pid := p.(etf.Pid)
		switch wish {
		case "watch":
			process.MonitorProcess(pid)
		case "link":
			process.Link(pid)
		case "unlink":
			process.Unlink(pid)
		case "send":
			process.Send(pid, etf.Tuple{etf.Atom("from"), process.Self()})
		case "call":
			v, err := process.Call(pid, etf.Tuple{etf.Atom("question"), 1})
			must(err)
			return v
		}
	}
	if wish == "alias" {
		alias, err := process.CreateAlias()
		must(err)
		return alias
	}
	if wish == "watchname" {
		to := with.(etf.Tuple)
		process.MonitorProcess(gen.ProcessID{Name: string(to[0].(etf.Atom)), Node: string(to[1].(etf.Atom))})
	}
	return process.Self()
}

func (*agent) HandleCast(process *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	return keep(process, "cast "+show(message))
}

// end makes a process exit with a reason.
type end struct{ reason string }

func (*agent) HandleInfo(process *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if e, ok := message.(end); ok {
		return gen.ServerStatusStopWithReason(e.reason)
	}
	return keep(process, show(message))
}

func (*agent) HandleDirect(process *gen.ServerProcess, _ etf.Ref, message any) (any, gen.DirectStatus) {
	f := message.(func(*gen.ServerProcess) (any, error))
	result, err := f(process)
	return result, gen.DirectStatus(err)
}

func keep(process *gen.ServerProcess, text string) gen.ServerStatus {
	s := process.State.(*agentState)
	s.log = append(s.log, text)
	if text == "stop" {
		return gen.ServerStatusStopWithReason("asked")
	}
	return gen.ServerStatusOK
}

// show renders a message for comparison.
func show(message etf.Term) string {
	switch m := message.(type) {
	case []byte:
		return string(m)
	case gen.MessageDown:
		name := m.ProcessID.Name
		if name == "" {
			name = "pid"
		}
		return "DOWN " + name + " " + m.Reason
	case gen.MessageNodeDown:
		return "NODEDOWN " + m.Name
	case gen.MessageExit:
		return "EXIT " + m.Reason
	case dist.Raw:
		v, err := term.Decode(m)
		if err != nil {
			return "bad term"
		}
		return fmt.Sprintf("%v", v)
	}
	return fmt.Sprintf("%T", message)
}
