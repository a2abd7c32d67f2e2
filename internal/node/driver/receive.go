package driver

import (
	"errors"
	"sync"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

var decoders = sync.Pool{New: func() any { return new(codec.Decoder) }}

// Receive handles a frame that arrived as a message to the cluster service.
func (d *Driver) Receive(frame []byte) { d.receive("", frame, false) }

// receive decodes a frame from a connection and submits its messages in chunks, or forwards them if
// this node is their relay. more announces that another frame follows immediately. A nil frame only
// runs the queue. A malformed frame is counted and dropped.
func (d *Driver) receive(peer string, frame []byte, more bool) {
	if frame == nil {
		d.submit(input{}, false)
		return
	}
	dec := decoders.Get().(*codec.Decoder)
	stats := &d.Stats
	stats.FramesIn.Add(1)
	stats.BytesIn.Add(uint64(len(frame)))
	from, to, envs, err := dec.Decode(frame)
	stats.MessagesIn.Add(uint64(len(envs)))
	switch {
	case err != nil:
		stats.BadFrames.Add(1)
		d.logBadFrame(peer, err)
	case to.Name != d.name: // this node is a relay
		if !d.peers.Has(to.Name) {
			d.step(func(n *machine.Node, out *paxos.Output) { n.OnRelayFailed(now(), from.Name, out) })
		}
		for _, env := range envs {
			d.peers.Enqueue(to.Name, &env)
		}
	default:
		d.recordRoute(from.Name, peer)
		for len(envs) > maxInputMessages {
			d.submit(input{envs: envs[:maxInputMessages]}, true)
			envs = envs[maxInputMessages:]
		}
		if len(envs) > 0 {
			d.submit(input{envs: envs, decoder: dec}, more)
			return
		}
	}
	decoders.Put(dec)
	d.submit(input{}, more)
}

// recordRoute records the relay, if any, through which the messages of a node arrive. peer is the
// other end of the connection.
func (d *Driver) recordRoute(from, peer string) {
	relay := ""
	if peer == "" { // ergo's own network stack does not report the connection
		if !d.peers.Has(from) {
			return
		}
		peer = from
	}
	if from != peer {
		relay = peer
	} else if !d.relays.Load().Has(from) {
		return // the common case: a direct route, as before
	}
	d.submit(input{run: func(*batch) {
		if n := d.core; n != nil {
			n.RecordRoute(from, relay)
		}
	}}, true)
}

// logBadFrame logs the first malformed frame of a connection. A peer with an incompatible version
// keeps sending them.
func (d *Driver) logBadFrame(peer string, err error) {
	if !d.peers.RecordBadFrame(peer) {
		return
	}
	what := "cannot decode a frame from a peer"
	if errors.Is(err, codec.ErrVersion) {
		what = "frame from a peer has an unknown protocol version; run the same version on all nodes"
	}
	d.Logger().Error(what, "peer", peer, "err", err)
}
