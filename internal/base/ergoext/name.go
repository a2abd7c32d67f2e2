package ergoext

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
)

// unregister releases an additional name of the exiting process p, and fires the monitors of that
// name. ergo does so only for the name that a process was spawned with, so a short-lived process is
// spawned with it.
func unregister(p gen.Process, name, reason string) {
	n, ok := p.Env(node.EnvKeyNode).(node.Node)
	if !ok || !n.IsAlive() {
		return
	}
	p.Kill() // the short-lived process must never look alive
	if n.UnregisterName(name) != nil {
		return
	}
	if last, err := n.Spawn(name, gen.ProcessOptions{Context: p.Context(), MailboxSize: 1, DirectboxSize: 1}, exiting(reason)); err == nil {
		AwaitExit(last)
	}
}

// exiting is a process that exits at once with this reason.
type exiting string

func (exiting) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	return gen.ProcessState{Process: p}, nil
}

func (e exiting) ProcessLoop(_ gen.ProcessState, started chan<- bool) string {
	started <- true
	return string(e)
}

// AwaitExit waits until an exiting process has run its Terminate, released its names and notified
// its monitors. ergo's Wait returns before all of that.
func AwaitExit(p gen.Process) { poll(func() bool { return isGone(p) }) }

// poll calls done until it returns true, for about nameTimeout. It counts attempts, so that a pause
// of the whole program does not use up the time.
func poll(done func() bool) {
	for attempts := nameTimeout / namePollInterval; attempts > 0 && !done(); attempts-- {
		time.Sleep(namePollInterval)
	}
}
