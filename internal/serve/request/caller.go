package request

import (
	"bytes"
	"math/big"
	"strings"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Caller is the process that waits for the reply to a gen_server call.
type Caller struct {
	store  *bucket.Store
	server gen.Process
	from   gen.ServerFrom
	// sealed reports that the request came in an envelope.
	sealed bool
	// admitted reports that the request has entered the store's gate, and leaves it with its reply.
	admitted bool
}

// Serve implements HandleCall for a server of the store. It opens the request's envelope, if it has
// one, and calls serve, which returns as HandleCall does. It first notifies the store of the
// caller's node, because the call may precede the node-up event, and a reply to an unknown node
// would be dropped.
func Serve(s *bucket.Store, server gen.Process, from gen.ServerFrom, message etf.Term,
	serve func(Caller, etf.Term) (etf.Term, gen.ServerStatus)) (etf.Term, gen.ServerStatus) {
	s.Driver.OnPeerMessage(string(from.Pid.Node))
	if name, shed := shedRequest(message); shed {
		return Encoding{Sealed: name == Tag}.Seal(Error(s.Driver.Busy())), gen.ServerStatusOK
	}
	content, sealed := Unseal(message)
	if sealed {
		message = content
	}
	reply, outcome := serve(Caller{store: s, server: server, from: from, sealed: sealed}, message)
	if outcome == gen.ServerStatusOK {
		reply = Encoding{Sealed: sealed}.Seal(reply)
	}
	return reply, outcome
}

// ServeAdmitted is Serve for the actors of a bucket, all of whose requests pass through Admit.
func ServeAdmitted(s *bucket.Store, server gen.Process, from gen.ServerFrom, message etf.Term,
	serve func(Caller, etf.Term) (etf.Term, gen.ServerStatus)) (etf.Term, gen.ServerStatus) {
	return Serve(s, server, from, message, func(c Caller, message etf.Term) (etf.Term, gen.ServerStatus) {
		return c.Admit(func(admitted Caller) (etf.Term, gen.ServerStatus) { return serve(admitted, message) })
	})
}

// Admit calls serve for a request that a clean stop finishes, or replies closed if the node is
// stopping. Unless serve returns the reply, it must send exactly one to the Caller that it gets.
func (c Caller) Admit(serve func(Caller) (etf.Term, gen.ServerStatus)) (etf.Term, gen.ServerStatus) {
	if err := c.store.Gate.Enter(); err != nil {
		c.store.StopState.NoteRefusal(string(c.from.Pid.Node))
		return Error(err), gen.ServerStatusOK
	}
	c.admitted = true
	reply, outcome := serve(c)
	if outcome == gen.ServerStatusOK {
		c.store.Gate.Leave()
	}
	return reply, outcome
}

// shedRequest returns the name of a request that the distribution has discarded. shed is false for
// any other message.
func shedRequest(message etf.Term) (name etf.Atom, shed bool) {
	raw, _ := message.(term.Raw)
	if !bytes.HasPrefix(raw, shedPrefix) {
		return "", false
	}
	decoded, _ := Opened(raw)
	if t, _ := decoded.(etf.Tuple); len(t) == 2 {
		name, shed = t[1].(etf.Atom)
	}
	return name, shed
}

// shedPrefix is the beginning of the encoding of {ergoext.Shed, Name}.
var shedPrefix = termfmt.AppendAtom(termfmt.AppendTupleHeader([]byte{termfmt.TagVersion}, 2), ergoext.Shed)

// EncodingFor returns the form of the messages that the request causes to be sent to a process.
func (c Caller) EncodingFor(pid etf.Pid) Encoding {
	return Encoding{Raw: c.sealed || c.store.Driver.TakesEncoded(string(pid.Node)), Sealed: c.sealed}
}

// PID returns the caller's pid.
func (c Caller) PID() etf.Pid { return c.from.Pid }

// Reply sends the reply. It is safe in any goroutine and does not wait for the network. If the
// queue to the caller's node has no room for a large reply, the caller gets ErrBusy.
func (c Caller) Reply(reply etf.Term) {
	if c.sendOr(reply, status.ErrBusy) {
		c.store.Driver.Stats.Busy.Add(1)
	}
}

// sendOr sends the reply, or substitute if the reply is large and was dropped. It reports whether
// it has sent substitute. A small reply is never replaced: it may grant a lock, and the error would
// need as much room.
func (c Caller) sendOr(reply etf.Term, substitute error) (replaced bool) {
	size, sent := c.send(reply)
	if !sent && size > peers.MaxSmallBytes {
		_, replaced = c.send(Error(substitute))
	}
	if c.admitted {
		c.store.Gate.Leave()
	}
	return replaced
}

// send uses the store's queues, or the server's process if the cluster service is not running. size
// is the weight of the reply in a queue.
func (c Caller) send(reply etf.Term) (size int, sent bool) {
	to, message := any(c.from.Pid), etf.Tuple{c.from.Ref, Encoding{Sealed: c.sealed}.Seal(reply)}
	if c.from.ReplyByAlias {
		to, message[0] = etf.Alias(c.from.Ref), etf.ListImproper{etf.Atom("alias"), c.from.Ref}
	}
	if c.store.Driver.Attached() {
		size = weight(message)
		return size, c.store.Driver.SendLong(string(c.from.Pid.Node), to, message, size)
	}
	err := c.server.Send(to, message)
	if err != nil {
		c.store.Driver.Stats.Dropped.Add(1)
	}
	return 0, err == nil
}

// weight returns the approximate size of a term in bytes.
func weight(t etf.Term) int {
	size := 8
	switch t := t.(type) {
	case term.Raw:
		size += len(t)
	case []byte:
		size += len(t)
	case string:
		size += len(t)
	case etf.Tuple:
		size += weightOfAll(t)
	case etf.List:
		size += weightOfAll(t)
	case etf.ListImproper:
		size += weightOfAll(t)
	case term.Bitstring:
		size += len(t.Bytes)
	case term.Fun:
		for _, free := range t.Free {
			size += weight(free)
		}
	case *big.Int:
		size += t.BitLen() / 8
	case term.Map:
		for _, pair := range t {
			size += weight(pair.Key) + weight(pair.Value)
		}
	case etf.Map:
		for key, value := range t {
			size += weight(key) + weight(value)
		}
	}
	return size
}

func weightOfAll(elements []etf.Term) (size int) {
	for _, element := range elements {
		size += weight(element)
	}
	return size
}

// Accept decodes a call to an actor of the bucket own, and returns the request and the bucket that
// it addresses. R is the set of requests that the actor serves.
//
// It returns ErrBusy if the actor's mailbox is three quarters full. Rejecting a request is much
// faster than serving it, and messages for a full mailbox wait in the distribution, where they may
// be dropped without a reply.
func Accept[R Request](c Caller, own *bucket.Bucket, message any) (r R, b *bucket.Bucket, err error) {
	if mailbox := c.server.ProcessChannels().Mailbox; len(mailbox) > cap(mailbox)/4*3 {
		return r, nil, c.store.Driver.Busy()
	}
	parsed, err := Parse(message, c.EncodingFor(c.from.Pid).Raw)
	if err != nil {
		return r, nil, err
	}
	r, served := parsed.(R)
	if !served {
		return r, nil, Unserved(parsed)
	}
	if b = parsed.target().find(own); b == nil {
		return r, nil, status.ErrUnknownBucket
	}
	return r, b, nil
}

// Unserved returns the error for a valid request that was sent to the wrong actor.
func Unserved(r Request) error {
	switch r.(type) {
	case ToProposer:
		return bad("this server does not serve the request; send it to the bucket's Proposer")
	case ToLearner:
		return bad("this server does not serve the request; send it to the bucket's Learner")
	}
	return bad("this server does not serve the request; send it to the bucket's Acceptor")
}

// find returns the bucket that t addresses, or nil if it does not run on this node. A name that
// matches no bucket is retried without the prefix "Elixir.", because the Elixir alias PaxosKV is
// the atom 'Elixir.PaxosKV'.
func (t Target) find(own *bucket.Bucket) *bucket.Bucket {
	if t.Bucket == "" {
		return own
	}
	s := own.Store()
	b := s.Bucket(t.Bucket)
	if b == nil {
		b = s.Bucket(strings.TrimPrefix(t.Bucket, "Elixir."))
	}
	if b == nil && t.Unstarted {
		b = s.Unstarted(t.Bucket, bucket.Declaration{})
	}
	return b
}
