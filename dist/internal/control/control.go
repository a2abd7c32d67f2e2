// Package control encodes and decodes the control messages of the distribution protocol: the tuples
// that address a message or carry a link, monitor or exit signal. It parses every operation that
// OTP 25 to 28 can send, with or without a payload or trace token, into one Message type.
package control

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// Op is a protocol operation number. All variants of an operation map to the lowest number.
type Op byte

// The operations, by their numbers on the wire.
const (
	Link         Op = 1
	Send         Op = 2 // also 12, 22, 23
	Exit         Op = 3 // also 13, 24, 25
	Unlink       Op = 4 // used before OTP 23, and by ergo's own network stack
	NodeLink     Op = 5
	RegSend      Op = 6 // also 16
	GroupLeader  Op = 7
	Exit2        Op = 8 // also 18, 26, 27
	Monitor      Op = 19
	Demonitor    Op = 20
	MonitorExit  Op = 21 // also 28
	SpawnRequest Op = 29 // also 30
	SpawnReply   Op = 31 // also 32
	AliasSend    Op = 33 // also 34
	UnlinkID     Op = 35
	UnlinkIDAck  Op = 36
	// AltactAlias is AliasSend in the form that replaces it in OTP 30. Parse never returns it.
	AltactAlias Op = altactSend
)

// altactSend is the ALTACT_SIG_SEND operation, whose flags select a kind of message or exit signal.
const altactSend = 37

// The flags of altactSend.
const (
	altactPriority = 1 << iota
	altactToken
	altactAlias
	altactName
	altactExit
)

// Numbers of the forms that carry their payload after the control tuple.
const (
	sendSender         = 22
	payloadExit        = 24
	payloadMonitorExit = 28
)

// exactSend is the number of a Send with Exact. Only package dist uses it; see shake.ExactSend.
const exactSend = 122

var (
	// ErrMalformed reports a control tuple that cannot be parsed. The connection must be closed.
	ErrMalformed = errors.New("control: malformed message")
	// ErrUnknownOp reports an unknown operation, or an unknown term type within one. The connection
	// can stay open.
	ErrUnknownOp = errors.New("control: unknown operation")
)

// Who addresses a process by pid or by registered name.
type Who struct {
	Pid  etf.Pid
	Name etf.Atom // set if the process is addressed by name
}

// Message is one control tuple.
type Message struct {
	Op       Op
	From, To Who
	Ref      etf.Ref // of a monitor, or the alias of AliasSend
	ID       uint64  // of UnlinkID and UnlinkIDAck
	Reason   string  // of an exit, as text, if it is inside the tuple
	Payload  bool    // a payload follows: the message, the reason, or the arguments of a SpawnRequest

	Exact      bool   // of a Send: the payload must not pass through ergo's codec
	AtomReason bool   // for encoding: any reason that fits in an atom is sent as one, as ergo does
	Spawn      *Spawn // of SpawnRequest and SpawnReply
}

// form is the layout of one operation variant, with one letter per tuple element; see forms.
type form struct {
	op      Op
	layout  string
	payload bool
}

// forms is indexed by the number on the wire. Letters: f from, t to, r reference,
// i unlink id, a the flags of AltactAlias, s reason, x anything (tokens, unused elements). Of a
// spawn: g group leader, m {Module, Function, Arity}, o options, l the flags of the reply, v
// result.
var forms = [...]form{
	1:  {Link, "ft", false},
	2:  {Send, "xt", true},
	3:  {Exit, "fts", false},
	4:  {Unlink, "ft", false},
	5:  {NodeLink, "", false},
	6:  {RegSend, "fxt", true},
	7:  {GroupLeader, "ft", false},
	8:  {Exit2, "fts", false},
	12: {Send, "xtx", true},
	13: {Exit, "ftxs", false},
	16: {RegSend, "fxtx", true},
	18: {Exit2, "ftxs", false},
	19: {Monitor, "ftr", false},
	20: {Demonitor, "ftr", false},
	21: {MonitorExit, "ftrs", false},
	22: {Send, "ft", true},
	23: {Send, "ftx", true},
	24: {Exit, "ft", true},
	25: {Exit, "ftx", true},
	26: {Exit2, "ft", true},
	27: {Exit2, "ftx", true},
	28: {MonitorExit, "ftr", true},
	29: {SpawnRequest, "rfgmo", true},
	30: {SpawnRequest, "rfgmox", true},
	31: {SpawnReply, "rtlv", false},
	32: {SpawnReply, "rtlvx", false},
	33: {AliasSend, "fr", true},
	34: {AliasSend, "frx", true},
	35: {UnlinkID, "ift", false},
	36: {UnlinkIDAck, "ift", false},

	altactSend: {AltactAlias, "afr", true}, // for encoding only; altactForm decodes it
	exactSend:  {Send, "ft", true},
}

// Parse parses one control tuple without a version byte, and returns the bytes after it, which
// alias b.
func Parse(b []byte, intern *ext.Intern) (m Message, rest []byte, err error) {
	r := ext.Reader{B: b, Intern: intern}
	arity := r.Tuple()
	number := r.Uint()
	if r.Err != nil || arity == 0 {
		return m, nil, ErrMalformed
	}
	f := form{}
	switch {
	case number == altactSend:
		f, arity = altactForm(r.Uint()), arity-1
	case number < uint64(len(forms)):
		f = forms[number]
	}
	if f.op == 0 {
		return m, nil, fmt.Errorf("%w: %d", ErrUnknownOp, number)
	}
	if arity != len(f.layout)+1 {
		return m, nil, fmt.Errorf("%w: operation %d with %d elements", ErrMalformed, number, arity)
	}
	m.Op, m.Payload, m.Exact = f.op, f.payload, number == exactSend
	for _, letter := range f.layout {
		m.element(&r, letter)
	}
	if r.Err == ext.ErrUnknownKind {
		return m, nil, fmt.Errorf("%w: %d with %w", ErrUnknownOp, number, r.Err)
	}
	if r.Err != nil {
		return m, nil, fmt.Errorf("%w: operation %d", ErrMalformed, number)
	}
	return m, r.B, nil
}

// altactForm returns the layout of the elements after an altactSend's flags. The priority flag is
// ignored.
func altactForm(flags uint64) form {
	f := form{}
	switch flags &^ (altactPriority | altactToken) {
	case 0:
		f = form{Send, "ft", true}
	case altactName:
		f = form{RegSend, "ft", true}
	case altactAlias:
		f = form{AliasSend, "fr", true}
	case altactExit:
		f = form{Exit2, "ft", true}
	}
	if flags&altactToken != 0 {
		f.layout += "x"
	}
	return f
}

func (m *Message) element(r *ext.Reader, letter rune) {
	switch letter {
	case 'f':
		m.From = who(r)
	case 't':
		m.To = who(r)
	case 'r':
		m.Ref = r.Ref()
	case 'i':
		m.ID = r.Uint()
	case 's':
		m.Reason = ext.Reason(r.Last())
	case 'm', 'o', 'l', 'v':
		if m.Spawn == nil {
			m.Spawn = new(Spawn)
		}
		m.Spawn.parse(r.Skip(), letter)
	default:
		r.Skip()
	}
}

func who(r *ext.Reader) Who {
	if r.IsAtom() {
		return Who{Name: r.Atom()}
	}
	return Who{Pid: r.Pid()}
}

// IsMessage reports whether the operation's payload is a process message rather than an exit
// reason.
func (m *Message) IsMessage() bool {
	return m.Op == Send || m.Op == RegSend || m.Op == AliasSend
}

// Append appends the control tuple, without a version byte or payload. A Send without From uses the
// old variant, which omits the sender.
func (m *Message) Append(dst []byte) ([]byte, error) {
	number := m.number()
	layout := forms[number].layout
	dst = termfmt.AppendUint(termfmt.AppendTupleHeader(dst, len(layout)+1), uint64(number))
	for _, letter := range layout {
		var err error
		switch letter {
		case 'f', 'g':
			dst, err = m.From.append(dst)
		case 't':
			dst, err = m.To.append(dst)
		case 'r':
			dst, err = ext.AppendRef(dst, m.Ref)
		case 'i':
			dst = termfmt.AppendUint(dst, m.ID)
		case 'a':
			dst = termfmt.AppendUint(dst, altactAlias)
		case 's':
			dst = m.AppendReason(dst)
		case 'm', 'o', 'l', 'v':
			dst, err = cmp.Or(m.Spawn, new(Spawn)).append(dst, letter)
		default: // the cookie, which is always empty
			dst, err = ext.AppendAtom(dst, "")
		}
		if err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// AppendReason appends the exit reason, without a version byte.
func (m *Message) AppendReason(dst []byte) []byte {
	if m.AtomReason {
		if b, err := ext.AppendAtom(dst, etf.Atom(m.Reason)); err == nil {
			return b
		}
	}
	return ext.AppendReason(dst, m.Reason)
}

// number returns the wire number of the variant that encodes m.
func (m *Message) number() byte {
	switch {
	case m.Op == Send && m.From.Pid.ID != 0 && m.Exact:
		return exactSend
	case m.Op == Send && m.From.Pid.ID != 0:
		return sendSender
	case m.Op == Exit && m.Payload:
		return payloadExit
	case m.Op == MonitorExit && m.Payload:
		return payloadMonitorExit
	}
	return byte(m.Op)
}

func (w Who) append(dst []byte) ([]byte, error) {
	if w.Name != "" {
		return ext.AppendAtom(dst, w.Name)
	}
	return ext.AppendPid(dst, w.Pid)
}
