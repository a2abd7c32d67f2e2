package main

import (
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
)

// seats builds the requests to the bucket's gen_servers on the actor's own node.
var seats = paxoskv.Servers{Bucket: bucket}

func failure(reason string) etf.Term { return etf.Tuple{etf.Atom("error"), etf.Atom(reason)} }

// seatNumber converts a term to a seat number. Integers arrive as int or as int64, depending on
// their size.
func seatNumber(t etf.Term) (seat int64, ok bool) {
	if small, ok := t.(int); ok {
		return int64(small), true
	}
	seat, ok = t.(int64)
	return seat, ok
}

// boxOffice serves {reserve, Seat}. It does not wait for the store, so it serves many callers at
// once.
type boxOffice struct{ gen.Server }

func (*boxOffice) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	if r, _ := request.(etf.Tuple); len(r) == 2 && r[0] == etf.Atom("reserve") {
		if seat, ok := seatNumber(r[1]); ok {
			seats.Put(seat, from.Pid, paxoskv.TiedToPID(from.Pid)).Send(p, from)
			return nil, gen.ServerStatusIgnore // HandleInfo replies
		}
	}
	return failure("bad_request"), gen.ServerStatusOK
}

func (*boxOffice) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	put, ok := message.(paxoskv.MessageReply[paxoskv.Entry])
	if !ok {
		return gen.ServerStatusOK
	}
	from, reply := put.Tag.(gen.ServerFrom), failure("taken")
	switch {
	case put.Err != nil: // the put may still take effect; the caller finds out by repeating the request
		reply = failure("unavailable")
	case put.Value.HeldBy(from.Pid):
		reply = etf.Tuple{etf.Atom("ok"), put.Value.Rev.Token}
	}
	_ = p.SendReply(from, reply) // fails if the caller is gone, which also frees its seat
	return gen.ServerStatusOK
}

// board watches the bucket, and replies to the call reserved with the sorted list of reserved
// seats.
type board struct{ gen.Server }

type seatSet map[int64]bool

func (*board) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	p.State = seatSet{}
	_, err := seats.WatchAll().Call(p)
	return err
}

func (*board) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	reserved := p.State.(seatSet)
	switch m := paxoskv.DecodeMessage(message).(type) {
	case paxoskv.MessageEvent:
		seat, isSeat := seatNumber(m.Key)
		switch {
		case m.Kind == paxoskv.Chosen && isSeat:
			reserved[seat] = true
		case m.Kind == paxoskv.Erased && isSeat:
			delete(reserved, seat)
		case m.Kind == paxoskv.Missed && m.Key == nil: // all current entries follow
			clear(reserved)
		}
	case paxoskv.MessageClosed:
		return gen.ServerStatusStop // the supervisor restarts the actor, which watches again
	}
	return gen.ServerStatusOK
}

func (*board) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	if request != etf.Atom("reserved") {
		return failure("bad_request"), gen.ServerStatusOK
	}
	return slices.Sorted(maps.Keys(p.State.(seatSet))), gen.ServerStatusOK
}
