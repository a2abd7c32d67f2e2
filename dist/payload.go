package dist

import (
	"errors"
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
)

// Raw is one term in the external format, with its leading 131. Processes get it for
// terms of the peers, and can send it on as it is.
type Raw = term.Raw

// The names by which gen_server marks its messages.
const (
	genCall = etf.Atom("$gen_call")
	genCast = etf.Atom("$gen_cast")
)

// skeletonDepth is how deep gen.Server's own tuples nest.
const skeletonDepth = 3

// maxEnvelopeDepth is how many levels of tuples and lists a message may have around a term of
// term.MaxDepth.
const maxEnvelopeDepth = 8

// appendTerm appends a message without a leading 131. Binaries, raw terms and the skeletons
// that gen.Server sends are written here; the rest by package term.
func appendTerm(dst []byte, value any, depth int) ([]byte, error) {
	switch v := value.(type) {
	case []byte:
		return ext.AppendBinary(dst, v), nil
	case Raw:
		if err := ext.Common(v); err != nil {
			return dst, err
		}
		return append(dst, v[1:]...), nil
	case etf.Atom:
		return ext.AppendAtom(dst, v)
	case etf.Pid:
		return ext.AppendPid(dst, v)
	case etf.Ref:
		if tag, ok := foreignTag(v); ok {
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
		if depth < skeletonDepth {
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
	return appendElements(ext.AppendTuple(dst, len(t)), t, depth)
}

func appendList(dst []byte, l etf.List, depth int) ([]byte, error) {
	dst, err := appendElements(ext.AppendList(dst, len(l)), l, depth)
	return ext.AppendNil(dst), err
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

// isAliasTag recognises the tag of a reply to an alias, as gen.Server writes it.
func isAliasTag(l etf.ListImproper) (etf.Ref, bool) {
	if len(l) != 2 || l[0] != etf.Atom("alias") {
		return etf.Ref{}, false
	}
	ref, ok := l[1].(etf.Ref)
	return ref, ok
}

// payload is what follows a control tuple. If owned is false the bytes belong to the
// reader and must be copied to be kept.
type payload struct {
	b     []byte
	owned bool
}

// decode turns a payload into what a process gets: gen.Server's own tuples with the
// request, or the reply, as Raw; []byte or Raw for everything else.
func (l *link) decode(p payload) (etf.Term, error) {
	if err := received(p.b); err != nil {
		return nil, err
	}
	r := &ext.Reader{B: p.b[1:], Intern: &l.intern}
	if r.IsBinary() && l.wire.opts.Plain == nil {
		return p.keep(r.Binary()), nil
	}
	if skeleton, ok := p.skeleton(r); ok {
		return skeleton, nil
	}
	raw := Raw(p.keep(p.b))
	if l.wire.opts.Plain != nil {
		return l.wire.opts.Plain(raw)
	}
	return raw, nil
}

// received checks a term of a peer. If it has a kind of term that nobody here knows, the
// process that gets it has to say so: nobody else can answer.
func received(b []byte) error {
	if err := ext.One(b); err != ext.ErrUnknownKind {
		return err
	}
	return nil
}

// keep returns bytes of the payload that may be kept.
func (p payload) keep(b []byte) []byte {
	if p.owned {
		return b
	}
	return append(make([]byte, 0, len(b)), b...)
}

// rest returns the last term of the payload as Raw. In memory of our own, the 131
// overwrites a byte that has been read already.
func (p payload) rest(r *ext.Reader) Raw {
	if at := len(p.b) - len(r.B) - 1; p.owned && at > 0 {
		p.b[at] = ext.Version
		return Raw(p.b[at:])
	}
	out := make(Raw, 0, len(r.B)+1)
	return append(append(out, ext.Version), r.B...)
}

// skeleton reads {'$gen_call', {Pid, Tag}, X}, {'$gen_cast', X} and {Ref, X}. The
// payload is known to be one whole term, so X is all that is left.
func (p payload) skeleton(r *ext.Reader) (etf.Term, bool) {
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
		from, ok := caller(r)
		if !ok {
			return nil, false
		}
		return etf.Tuple{genCall, from, p.rest(r)}, true
	}
	return nil, false
}

// caller reads {Pid, Tag}. The tag becomes what gen.Server looks for: a reference, or a
// proper list of alias and one.
func caller(r *ext.Reader) (etf.Tuple, bool) {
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
	return etf.Tuple{pid, hideTag(r.Skip())}, r.Err == nil
}

// Erlang's callers want their tag back with the reply. It may be any term, and those of
// gen_server:multi_call are {Ref, Node} and [[alias|Alias]|Monitor]. gen.Server only knows
// references. So it gets one whose node is the tag, which no node's name can be, and gives
// it back with the reply.

// hidden marks such a reference. No atom begins with this byte.
const hidden = "\xff"

// hideTag returns a reference that stands for a tag.
func hideTag(tag []byte) etf.Ref { return etf.Ref{Node: etf.Atom(hidden + string(tag))} }

// foreignTag returns the tag that a reference stands for.
func foreignTag(ref etf.Ref) (tag []byte, ok bool) {
	text, ok := strings.CutPrefix(string(ref.Node), hidden)
	if !ok {
		return nil, false
	}
	tag = []byte(text)
	rest, err := ext.Skip(tag)
	return tag, err == nil && len(rest) == 0
}

// replyTo is where a caller expects its reply, and the monitor that tells it that there is
// none. alias is set if the reply has to go there instead of to the caller's pid.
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
		b, ok := foreignTag(tag)
		if !ok {
			return tag, alias
		}
		r := ext.Reader{B: b}
		return r.MultiTag()
	}
	return monitor, alias
}
