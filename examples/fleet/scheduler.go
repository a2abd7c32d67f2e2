package main

import (
	"log"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
)

// scheduler follows the registry, and reports each device that arrives to its history.
type scheduler struct{ gen.Server }

type online map[string]registration

func (*scheduler) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	p.State = online{}
	_, err := devices.WatchPresence(nil).Call(p) // nil selects all keys
	return err
}

func (*scheduler) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	switch m := devices.DecodeMessage(message).(type) {
	case paxoskv.MessagePresence:
		var r registration
		id, isDevice := m.Key.(string)
		switch {
		case !isDevice || m.Decode(&r) != nil:
		case m.Kind == paxoskv.Arrived:
			p.State.(online)[id] = r
			report.Send(p, id, r.Firmware, id) // the last argument returns as the Tag
		case m.Kind == paxoskv.Departed:
			delete(p.State.(online), id)
		}
	case paxoskv.MessageReply[any]:
		if m.Err != nil {
			log.Printf("cannot report the firmware of %q: %v", m.Tag, m.Err)
		}
	}
	return gen.ServerStatusOK
}

// HandleCall replies to any request with the number of devices that are online.
func (*scheduler) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	return len(p.State.(online)), gen.ServerStatusOK
}
