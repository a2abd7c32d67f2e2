package dist

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// Raw is one term in the external term format, including the version byte (131). Processes receive
// terms from peers as Raw, and can forward them unchanged.
type Raw = term.Raw

// The tags of gen_server messages.
const (
	genCall = etf.Atom("$gen_call")
	genCast = etf.Atom("$gen_cast")
)

// envelopeDepth is the nesting depth of the tuples that gen.Server wraps around a message.
const envelopeDepth = 3

// maxEnvelopeDepth is how many levels of tuples and lists may enclose a term of term.MaxDepth in a
// message.
const maxEnvelopeDepth = 8

// appendTerm appends a term without a version byte. It encodes binaries, raw terms and gen.Server's
// envelopes itself, and delegates the rest to package term.
func appendTerm(dst []byte, value any, depth int) ([]byte, error) {
	switch v := value.(type) {
	case []byte:
		return termfmt.AppendBinary(dst, v), nil
	case Raw:
		if err := ext.ValidatePortable(v); err != nil {
			return dst, err
		}
		return append(dst, v[1:]...), nil
	case etf.Atom:
		return ext.AppendAtom(dst, v)
	case etf.Pid:
		return ext.AppendPid(dst, v)
	case etf.Ref:
		if tag, ok := unwrapTag(v); ok {
			return append(dst, tag...), nil
		}
		return ext.AppendRef(dst, v)
	case etf.Alias:
		return ext.AppendRef(dst, etf.Ref(v))
	case etf.ListImproper:
		if ref, ok := isAliasTag(v); ok {
			return ext.AppendAliasTag(dst, ref)
		}
	case etf.Tuple:
		if depth < envelopeDepth {
			return appendTuple(dst, v, depth)
		}
	}
	encoded, err := term.Encode(value)
	if errors.Is(err, term.ErrTooDeep) && depth < maxEnvelopeDepth {
		switch v := value.(type) {
		case etf.Tuple:
			return appendTuple(dst, v, depth)
		case etf.List:
			return appendList(dst, v, depth)
		}
	}
	if err != nil {
		return dst, fmt.Errorf("dist: encode %T: %w", value, err)
	}
	return append(dst, encoded[1:]...), nil
}

func appendTuple(dst []byte, t etf.Tuple, depth int) ([]byte, error) {
	return appendElements(termfmt.AppendTupleHeader(dst, len(t)), t, depth)
}

func appendList(dst []byte, l etf.List, depth int) ([]byte, error) {
	dst, err := appendElements(termfmt.AppendListHeader(dst, len(l)), l, depth)
	return append(dst, termfmt.TagNil), err
}

func appendElements(dst []byte, elements []etf.Term, depth int) ([]byte, error) {
	for _, element := range elements {
		var err error
		if dst, err = appendTerm(dst, element, depth+1); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// isAliasTag matches the reply tag [alias|Ref], as gen.Server builds it.
func isAliasTag(l etf.ListImproper) (etf.Ref, bool) {
	if len(l) != 2 || l[0] != etf.Atom("alias") {
		return etf.Ref{}, false
	}
	ref, ok := l[1].(etf.Ref)
	return ref, ok
}

// payload is the encoded term after a control tuple. Unless owned is set, the bytes belong to the
// reader's buffer and must be copied to be retained.
type payload struct {
	b     []byte
	owned bool
}

// decode converts a payload to the value that a process receives: a gen.Server envelope around the
// Raw request or reply, or otherwise []byte, Raw or the result of Options.Plain.
func (c *connection) decode(p payload) (etf.Term, error) {
	if err := checkIncoming(p.b); err != nil {
		return nil, err
	}
	r := &ext.Reader{B: p.b[1:], Intern: &c.intern}
	if r.IsBinary() && c.wire.opts.Plain == nil {
		return p.keep(r.Binary()), nil
	}
	if envelope, ok := p.envelope(r); ok {
		return envelope, nil
	}
	raw := Raw(p.keep(p.b))
	if c.wire.opts.Plain != nil {
		return c.wire.opts.Plain(raw)
	}
	return raw, nil
}

// checkIncoming validates an incoming term. It accepts unknown term types, because only the
// receiving process can reply with an error.
func checkIncoming(b []byte) error {
	if err := ext.Validate(b); err != ext.ErrUnknownKind {
		return err
	}
	return nil
}

// keep returns b, a part of the payload, in memory that the caller may retain.
func (p payload) keep(b []byte) []byte {
	if p.owned {
		return b
	}
	return append(make([]byte, 0, len(b)), b...)
}

// rest returns the payload's last term as Raw. If the payload is owned, it avoids a copy by writing
// the version byte over a byte that has already been parsed.
func (p payload) rest(r *ext.Reader) Raw {
	if at := len(p.b) - len(r.B) - 1; p.owned && at > 0 {
		p.b[at] = ext.Version
		return Raw(p.b[at:])
	}
	out := make(Raw, 0, len(r.B)+1)
	return append(append(out, ext.Version), r.B...)
}

// envelope parses {'$gen_call', {Pid, Tag}, X}, {'$gen_cast', X} and {Ref, X}, leaving X as Raw.
// The payload is known to be one complete term, so X is all the remaining bytes.
func (p payload) envelope(r *ext.Reader) (etf.Term, bool) {
	if !r.IsTuple() {
		return nil, false
	}
	arity := r.Tuple()
	switch {
	case arity == 2 && r.IsRef():
		ref := r.Ref()
		return etf.Tuple{ref, p.rest(r)}, r.Err == nil
	case arity == 2 && r.IsAtom() && r.Atom() == genCast:
		return etf.Tuple{genCast, p.rest(r)}, r.Err == nil
	case arity == 3 && r.IsAtom() && r.Atom() == genCall:
		from, ok := parseFrom(r)
		if !ok {
			return nil, false
		}
		return etf.Tuple{genCall, from, p.rest(r)}, true
	}
	return nil, false
}

// parseFrom parses a gen_server caller, {Pid, Tag}. It converts the tag to a form that gen.Server
// accepts: a reference, or the proper list [alias, Ref].
func parseFrom(r *ext.Reader) (etf.Tuple, bool) {
	if !r.IsTuple() || r.Tuple() != 2 || !r.IsPid() {
		return nil, false
	}
	pid := r.Pid()
	if r.IsRef() {
		ref := r.Ref()
		return etf.Tuple{pid, ref}, r.Err == nil
	}
	if ref, ok := r.AliasTag(); ok {
		return etf.Tuple{pid, etf.List{etf.Atom("alias"), ref}}, r.Err == nil
	}
	return etf.Tuple{pid, wrapTag(r.Skip())}, r.Err == nil
}

// An Erlang caller expects its tag back in the reply. A tag can be any term; gen_server:multi_call
// uses {Ref, Node} and [[alias|Alias]|Monitor]. gen.Server supports only references, so other tags
// are wrapped in a fake reference whose node field holds the encoded tag, and are unwrapped when
// the reply is encoded.

// wrappedTagPrefix starts the node field of such a reference. It is invalid UTF-8, so no atom
// starts with it.
const wrappedTagPrefix = "\xff"

// wrapTag wraps an encoded tag in a fake reference.
func wrapTag(tag []byte) etf.Ref { return etf.Ref{Node: etf.Atom(wrappedTagPrefix + string(tag))} }

// unwrapTag returns the encoded tag in a reference made by wrapTag.
func unwrapTag(ref etf.Ref) (tag []byte, ok bool) {
	text, ok := strings.CutPrefix(string(ref.Node), wrappedTagPrefix)
	if !ok {
		return nil, false
	}
	tag = []byte(text)
	rest, err := ext.Skip(tag)
	return tag, err == nil && len(rest) == 0
}

// replyTo inspects the tag of a gen_server reply. It returns the monitor that the caller set for
// the call, and the alias if the reply must be sent there instead of to the caller's pid.
func replyTo(message etf.Term) (monitor, alias etf.Ref) {
	t, ok := message.(etf.Tuple)
	if !ok || len(t) != 2 {
		return monitor, alias
	}
	switch tag := t[0].(type) {
	case etf.ListImproper:
		ref, _ := isAliasTag(tag)
		return ref, ref
	case etf.Ref:
		b, ok := unwrapTag(tag)
		if !ok {
			return tag, alias
		}
		r := ext.Reader{B: b}
		return r.MultiTag()
	}
	return monitor, alias
}
