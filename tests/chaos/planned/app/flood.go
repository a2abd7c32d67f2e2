package main

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// noise is the plain message of a flood.
const noise = etf.Atom("noise")

// callFlooder waits in ergo's Call while more messages arrive than ergo keeps, and then a cast.
func (in *instance) callFlooder(p *gen.ServerProcess) {
	callee, err := p.Spawn("", gen.ProcessOptions{}, &flooder{in: in, caller: p})
	must(err)
	defer callee.Kill()
	if _, err := p.CallWithTimeout(callee.Self(), noise, int(roundTimeout.Seconds())); err != nil {
		journal.Report("flooded call of "+in.id, err)
	}
}

type flooder struct {
	gen.Server
	in     *instance
	caller gen.Process
}

func (f *flooder) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	// It pauses after each half, because a full mailbox would also drop the reply.
	mailbox := f.caller.ProcessChannels().Mailbox
	for range 2 {
		for range cap(mailbox)/2 + 1 {
			_ = p.Send(f.caller.Self(), noise)
		}
		for len(mailbox) > 0 && p.IsAlive() {
			time.Sleep(time.Millisecond)
		}
	}
	f.in.cast(f.caller, "cast during a flood", f.in.id, message{})
	return etf.Atom("ok"), gen.ServerStatusOK
}
