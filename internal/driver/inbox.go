package driver

import (
	"errors"
	"sync"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

var decoders = sync.Pool{New: func() any { return new(codec.Decoder) }}

// Receive takes a frame that came as a message.
func (s *Driver) Receive(frame []byte) { s.receive("", frame, false) }

// receive takes frames from the reader of a connection, and gives their messages to the node, in pieces. more says
// that another one follows at once. Without a frame it only has the node driven. One that cannot be read is
// counted and dropped.
func (s *Driver) receive(peer string, frame []byte, more bool) {
	if frame == nil {
		s.submit(input{}, false)
		return
	}
	d := decoders.Get().(*codec.Decoder)
	stats := &s.Stats
	stats.FramesIn.Add(1)
	stats.BytesIn.Add(uint64(len(frame)))
	from, to, envs, err := d.Decode(frame)
	stats.MessagesIn.Add(uint64(len(envs)))
	switch {
	case err != nil:
		stats.BadFrames.Add(1)
		s.unreadable(peer, err)
	case to.Name != s.name: // this node is a relay
		if !s.peers.Has(to.Name) {
			s.step(func(n *machine.Node, out *paxos.Output) { n.OnRelayFailed(now(), from.Name, out) })
		}
		for _, env := range envs {
			s.peers.Enqueue(to.Name, env)
		}
	default:
		s.came(from.Name, peer)
		for len(envs) > pieceMost {
			s.submit(input{envs: envs[:pieceMost]}, true)
			envs = envs[pieceMost:]
		}
		if len(envs) > 0 {
			s.submit(input{envs: envs, from: d}, more)
			return
		}
	}
	decoders.Put(d)
	s.submit(input{}, more)
}

// came records through which relay the messages of a node come. peer is the other side of the connection.
func (s *Driver) came(from, peer string) {
	relay := ""
	if peer == "" { // ergo's own distribution does not tell
		if !s.peers.Has(from) {
			return
		}
		peer = from
	}
	if from != peer {
		relay = peer
	} else if !s.relays.Load().Has(from) {
		return // as usual
	}
	s.submit(input{do: func(*task) {
		if n := s.core; n != nil {
			n.RecordRoute(from, relay)
		}
	}}, true)
}

// unreadable logs the first frame of a connection that cannot be read. A node of another release
// goes on sending them.
func (s *Driver) unreadable(peer string, err error) {
	if !s.peers.RecordBadFrame(peer) {
		return
	}
	what := "frame from a peer cannot be read"
	if errors.Is(err, codec.ErrVersion) {
		what = "frame from a peer has a version that this node does not know: run the same release everywhere"
	}
	s.Logger().Error(what, "peer", peer, "err", err)
}
