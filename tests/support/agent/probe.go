package agent

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// probe is a process that keys are tied to.
type probe struct{ gen.Server }

// quit makes a probe exit with a reason.
type quit struct{ reason string }

func (*probe) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if q, ok := message.(quit); ok {
		return gen.ServerStatusStopWithReason(q.reason)
	}
	return gen.ServerStatusOK
}

func (*probe) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Atom("probe"), gen.ServerStatusOK
}

// Spawn starts a probe.
func (n *Node) Spawn(_ struct{}, pid *etf.Pid) error {
	p, err := n.node.Spawn("", gen.ProcessOptions{}, &probe{})
	if err == nil {
		*pid = p.Self()
	}
	return err
}

// End terminates a probe and waits until it has exited.
func (n *Node) End(e End, _ *struct{}) error {
	p := n.node.ProcessByPid(e.PID)
	if p == nil {
		return fmt.Errorf("%v does not run", e.PID)
	}
	if e.Kill {
		p.Kill()
	} else if err := p.Send(p.Self(), quit{e.Reason}); err != nil {
		// The probe exits by itself, because ergo's Exit can find a process that does not trap
		// exits already cleared, and then crashes the program.
		return err
	}
	return p.WaitWithTimeout(10 * time.Second)
}
