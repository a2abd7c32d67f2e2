package dist

import (
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/linkset"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

// A peer can start only the behaviors that the application has passed to Node.ProvideRemoteSpawn.
// The module of a request names the behavior.

// errNotSupported is Erlang's reason for a node that cannot spawn. rpc:call returns it as
// {badrpc, notsup}.
var errNotSupported = errors.New("notsup")

// SpawnRequest implements node.ConnectionInterface.
func (c *connection) SpawnRequest(_ string, behavior string, request gen.RemoteSpawnRequest, args ...etf.Term) error {
	if !c.offers(shake.Spawn) {
		return lib.ErrPeerUnsupported
	}
	m := control.Message{Op: control.SpawnRequest, Ref: request.Ref, From: control.Who{Pid: request.From}, Spawn: &control.Spawn{
		Module: etf.Atom(behavior), Function: etf.Atom(request.Options.Function), Arity: uint64(len(args)),
		Name: etf.Atom(request.Options.Name),
	}}
	var message etf.Term = etf.List(args)
	switch {
	case len(args) == 0 && c.isErgoPeer: // ergo cannot decode [] as a payload
		message = noPayload{}
	case c.wire.opts.DropIn:
		message = ergoTerm{message}
	}
	return c.post(m, message, true)
}

// onSpawnRequest starts a process for the peer.
func (c *connection) onSpawnRequest(m control.Message, p payload) {
	if c.serveRPC(m, p) {
		return
	}
	args, err := c.decodeArguments(p)
	switch {
	case c.policy.flags&shake.Spawn == 0:
		err = errNotSupported
	case err != nil && c.isErlangPeer():
		c.dropPayload(err)
		err = errNotSupported
	case err != nil:
		c.dropPayload(err)
		err = errors.New("badarg")
	}
	if err != nil {
		c.SpawnReplyError(m.From.Pid, m.Ref, err)
		return
	}
	request := gen.RemoteSpawnRequest{From: m.From.Pid, Ref: m.Ref,
		Options: gen.RemoteSpawnOptions{Name: string(m.Spawn.Name), Function: string(m.Spawn.Function)}}
	c.spawns.Store(m.Ref, m.Spawn)
	go func() { // the behavior's Init must not block the reader
		defer c.spawns.Delete(m.Ref)
		c.router.RouteSpawnRequest(c.wire.name, string(m.Spawn.Module), request, args...)
	}()
}

// decodeArguments decodes the payload of a spawn request.
func (c *connection) decodeArguments(p payload) (args []etf.Term, err error) {
	if len(p.b) <= 1 {
		return nil, nil
	}
	decode := ergoext.DecodeReply
	if c.wire.opts.DropIn {
		decode = decodeErgo
	}
	list, err := decode(term.Raw(p.keep(p.b)))
	switch v := list.(type) {
	case etf.List:
		return v, nil
	case string: // Erlang encodes a list of small integers as a string
		for _, b := range []byte(v) {
			args = append(args, b)
		}
		return args, nil
	}
	if err == nil {
		err = fmt.Errorf("%w: the arguments of a spawn request are not a list", ext.ErrMalformed)
	}
	return nil, err
}

// SpawnReply implements node.ConnectionInterface. It also sets up the link and the monitor that an
// Erlang process has requested, after the reply, which must precede their signals.
func (c *connection) SpawnReply(to etf.Pid, ref etf.Ref, spawned etf.Pid) error {
	reply := &control.Spawn{Result: control.Who{Pid: spawned}}
	if request, found := c.spawns.Load(ref); found {
		reply.Link, reply.Monitor = request.(*control.Spawn).Link, request.(*control.Spawn).Monitor
	}
	err := c.signal(control.Message{Op: control.SpawnReply, Ref: ref, To: control.Who{Pid: to}, Spawn: reply})
	if err == nil && reply.Link {
		c.onLink(linkset.Pair{Local: spawned, Remote: to})
	}
	if err == nil && reply.Monitor {
		c.onMonitor(control.Message{From: control.Who{Pid: to}, To: control.Who{Pid: spawned}, Ref: ref})
	}
	return err
}

// maxAtomRunes is the length of the longest atom.
const maxAtomRunes = 255

// SpawnReplyError implements node.ConnectionInterface. The protocol requires an atom as the reason.
func (c *connection) SpawnReplyError(to etf.Pid, ref etf.Ref, err error) error {
	if c.isErlangPeer() && (err == lib.ErrBehaviorUnknown || err == lib.ErrBehaviorGroupUnknown) {
		err = errNotSupported
	}
	reason := []rune(err.Error())
	if len(reason) == 0 {
		reason = []rune("error")
	}
	result := control.Who{Name: etf.Atom(reason[:min(len(reason), maxAtomRunes)])}
	return c.signal(control.Message{Op: control.SpawnReply, Ref: ref, To: control.Who{Pid: to}, Spawn: &control.Spawn{Result: result}})
}

// onSpawnReply passes the result of a spawn request to the process that waits for it.
func (c *connection) onSpawnReply(m control.Message) {
	var result etf.Term = m.Spawn.Result.Pid
	if m.Spawn.Result.Pid.Node == "" {
		result = m.Spawn.Result.Name
	}
	if c.wire.isLocal(m.To.Pid) {
		go c.router.RouteSpawnReply(m.To.Pid, m.Ref, result) // ergo blocks on a repeated reply
	}
}
