package dist

import (
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

// On a DropIn node, the application's processes send and receive through package etf, ergo's codec.
// The store's processes (ergoext.IsOwn) do not.

// usesErgoCodec reports whether a local process sends and receives through ergo's codec.
func (w *Wire) usesErgoCodec(p gen.Process) bool {
	return w.opts.DropIn && p != nil && !ergoext.IsOwn(p.Behavior())
}

// ergoTerm marks an outgoing message that is to be encoded as ergo does.
type ergoTerm struct{ value etf.Term }

// appendMessage appends a message without a version byte. dst must hold the start of the frame.
func (c *connection) appendMessage(dst []byte, message etf.Term) ([]byte, error) {
	t, ok := message.(ergoTerm)
	if !ok {
		return appendTerm(dst, message, 0)
	}
	b, err := appendErgo(dst, t.value, 0)
	if err != nil || !c.isErlangPeer() {
		return b, err
	}
	// Erlang closes the connection on some terms that ergo encodes, such as NaN and duplicate map
	// keys.
	encoded, saved := b[len(dst)-1:], b[len(dst)-1]
	encoded[0] = ext.Version
	err = term.Valid(encoded)
	encoded[0] = saved
	if err != nil && !errors.Is(err, term.ErrTooDeep) {
		return b, fmt.Errorf("dist: encode %T for an Erlang node: %w", t.value, err)
	}
	return b, nil
}

// maxErgoDepth limits the nesting of an outgoing message, so that a cyclic one is an error.
const maxErgoDepth = 100_000

// appendErgo appends a term as ergo encodes it. It walks the containers of package etf itself, so
// that they may hold the types of package term, and references of five words, which ergo would
// truncate.
func appendErgo(dst []byte, value any, depth int) (_ []byte, err error) {
	if depth > maxErgoDepth {
		return dst, fmt.Errorf("dist: encode: %w", term.ErrTooDeep)
	}
	var elements []etf.Term
	switch v := value.(type) {
	case etf.Tuple:
		dst, elements = termfmt.AppendTupleHeader(dst, len(v)), v
	case etf.List:
		if len(v) == 0 {
			return append(dst, termfmt.TagNil), nil
		}
		dst, err = appendErgoElements(termfmt.AppendListHeader(dst, len(v)), v, depth)
		return append(dst, termfmt.TagNil), err
	case etf.ListImproper:
		if len(v) < 2 {
			return appendTerm(dst, value, 0)
		}
		dst, elements = termfmt.AppendListHeader(dst, len(v)-1), v
	case etf.Map:
		dst, elements = termfmt.AppendMapHeader(dst, len(v)), make([]etf.Term, 0, 2*len(v))
		for key, element := range v {
			elements = append(elements, key, element)
		}
	case []byte, etf.Atom, etf.Pid, etf.Ref, etf.Alias, etf.Port, etf.Function, etf.Export,
		Raw, term.Map, term.Bitstring, term.Port, term.Fun:
		return appendTerm(dst, value, 0)
	default:
		return appendByErgo(dst, value)
	}
	return appendErgoElements(dst, elements, depth)
}

func appendErgoElements(dst []byte, elements []etf.Term, depth int) (_ []byte, err error) {
	for _, element := range elements {
		if dst, err = appendErgo(dst, element, depth+1); err != nil {
			break
		}
	}
	return dst, err
}

// appendByErgo appends a value with etf.Encode, which never returns for an empty slice outside a
// container. The value is therefore wrapped in a tuple, whose header temporarily replaces the last
// two bytes of dst.
func appendByErgo(dst []byte, value any) (out []byte, err error) {
	at := len(dst) - 2
	saved, buffer := [2]byte(dst[at:]), lib.Buffer{B: dst[:at]}
	defer func() {
		if r := recover(); r != nil { // with ergo's flag -ergo.norecover
			err = fmt.Errorf("%v", r)
		}
		if out = buffer.B; err != nil {
			out, err = dst, fmt.Errorf("dist: encode %T: %w", value, err)
		}
		copy(out[at:], saved[:])
	}()
	return nil, etf.Encode(etf.Tuple{value}, &buffer, etf.EncodeOptions{FlagBigPidRef: true, FlagBigCreation: true})
}

// decodeErgo decodes a term with etf.Decode, which may overwrite it. It rejects a term that ergo
// would silently alter.
func decodeErgo(raw Raw) (value any, err error) {
	if err := ext.CheckForErgo(raw); err != nil {
		return nil, err
	}
	if raw[1] == termfmt.TagNil { // ergo panics on [] outside a container
		return etf.List{}, nil
	}
	defer func() {
		if r := recover(); r != nil { // with ergo's flag -ergo.norecover
			err = fmt.Errorf("%v", r)
		}
		if err != nil {
			err = fmt.Errorf("ergo cannot decode the term: %w", err)
		}
	}()
	value, _, err = etf.Decode(raw[1:], nil, etf.DecodeOptions{FlagBigPidRef: true})
	return value, err
}

// decodeForErgo converts a payload to the value that a process receives on ergo's own network
// stack. A message from the store is decoded by package term instead, so that its keys and values
// are exact.
func (c *connection) decodeForErgo(m *control.Message, p payload) (etf.Term, error) {
	if len(p.b) <= 1 { // ergo sends nil as no payload
		return nil, nil
	}
	decode := decodeErgo
	if m.Exact {
		decode = ergoext.DecodeReply
	}
	message, err := c.decode(p)
	switch v := message.(type) {
	case Raw:
		return decode(v)
	case etf.Tuple:
		last := len(v) - 1
		v[last], err = decode(v[last].(Raw))
		if err != nil && v[0] == etf.Term(genCall) {
			c.failCall(monitorOfCall(v[1].(etf.Tuple)), err)
		}
	}
	return message, err
}

// monitorOfCall returns the monitor that an Erlang caller, as returned by parseFrom, has set for
// its call.
func monitorOfCall(from etf.Tuple) etf.Ref {
	tag := from[1]
	if l, ok := tag.(etf.List); ok {
		tag = etf.ListImproper(l)
	}
	monitor, _ := replyTo(etf.Tuple{tag, nil})
	return monitor
}
