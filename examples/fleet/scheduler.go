package main

import (
	"log"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
)

// scheduler follows the registry, and reports each device that arrives to its history.
type scheduler struct{ gen.Server }

type fleet struct {
	online     map[string]registration
	unreported map[string]string // firmwares by id
	inFlight   int
}

func (*scheduler) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	p.State = &fleet{online: map[string]registration{}, unreported: map[string]string{}}
	_, err := devices.WatchPresence(nil).Call(p) // nil selects all keys
	return err
}

func (*scheduler) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	f := p.State.(*fleet)
	switch m := devices.DecodeMessage(message).(type) {
	case paxoskv.MessagePresence:
		var r registration
		id, isDevice := m.Key.(string)
		switch {
		case !isDevice || m.Decode(&r) != nil:
		case m.Kind == paxoskv.Arrived:
			f.online[id], f.unreported[id] = r, r.Firmware
		case m.Kind == paxoskv.Departed:
			delete(f.online, id)
		}
	case paxoskv.MessageReply[any]:
		f.inFlight--
		if m.Err != nil {
			log.Printf("cannot report the firmware of %q: %v", m.Tag, m.Err)
		}
	}
	f.sendReports(p)
	return gen.ServerStatusOK
}

// maxInFlight is below the size of ergo's default mailbox, which receives the replies.
const maxInFlight = 32

func (f *fleet) sendReports(p gen.Process) {
	for id, firmware := range f.unreported {
		if f.inFlight == maxInFlight {
			return
		}
		report.Send(p, id, firmware, id) // the last argument returns as the Tag
		delete(f.unreported, id)
		f.inFlight++
	}
}

// HandleCall replies to any request with the number of devices that are online.
func (*scheduler) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	return len(p.State.(*fleet).online), gen.ServerStatusOK
}
