package dist

import (
	"bytes"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// substituteFor returns the substitute for a message that begins with head: the same call with the
// request {ergoext.Shed, Name}. It returns nil unless the message is a call to a process that
// limits its arrivals.
//
// An Erlang node interleaves the large messages of all its processes, so a reader that paused would
// never complete one. Only discarding some of them bounds the memory.
func (c *connection) substituteFor(head []byte) *frame.Substitute {
	tuple, plain := bytes.CutPrefix(head, frame.Header)
	if !plain {
		return nil
	}
	m, rest, err := control.Parse(tuple, &c.intern)
	if err != nil || !m.IsMessage() {
		return nil
	}
	r := &ext.Reader{B: rest, Intern: &c.intern}
	if !r.IsTuple() || r.Tuple() != 3 || !r.IsAtom() || r.Atom() != genCall {
		return nil
	}
	receiver := c.wire.receiver(&m)
	if _, ok := parseFrom(r); !ok || receiver == nil {
		return nil
	}
	limit, limited := ergoext.ArrivalLimit(receiver)
	if !limited {
		return nil
	}
	beforeRequest := slices.Clone(head[:len(head)-len(r.B)])
	var name etf.Atom
	if r.IsTuple() && r.Tuple() > 0 && r.IsAtom() {
		name = r.Atom()
	}
	message, err := appendTerm(beforeRequest, etf.Tuple{ergoext.Shed, name}, 0)
	if err != nil {
		return nil
	}
	return &frame.Substitute{Message: message, Limit: limit}
}
