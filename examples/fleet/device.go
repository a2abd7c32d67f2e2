package main

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
)

var devices = paxoskv.Servers{Bucket: "devices"}.Text()

// registration is #{pid => Pid, firmware => Binary} in Erlang.
type registration struct {
	Pid      etf.Pid `etf:"pid"`
	Firmware string  `etf:"firmware"`
}

type device struct{ gen.Server }

func (*device) Init(p *gen.ServerProcess, args ...etf.Term) error {
	id, value := args[0].(string), registration{p.Self(), args[1].(string)}
	p.State = value
	devices.Lock(id, value).Send(p, nil)
	return nil
}

func (*device) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	switch m := devices.DecodeMessage(message).(type) {
	case paxoskv.MessageReply[paxoskv.Rev]:
		return m.Err // nil if the device is registered
	case paxoskv.MessageLost: // another process may register the id now
		devices.Relock(m.Key, p.State).Send(p, nil)
	}
	return gen.ServerStatusOK
}

// HandleCall replies to any request with the name of the device's node.
func (*device) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Atom(p.NodeName()), gen.ServerStatusOK
}
