package codec

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// AppendFrame encodes envs as one frame and appends it to dst. Every envelope must have the given
// sender and receiver. On failure it returns dst unchanged, with ErrTooLarge or ErrMalformed.
func AppendFrame(dst []byte, from, to paxos.NodeID, envs []paxos.Envelope) ([]byte, error) {
	if len(envs) > MaxMessages {
		return dst, fmt.Errorf("%w: %d messages in a frame", ErrTooLarge, len(envs))
	}
	c := coders.Get().(*coder)
	defer c.release()
	c.buf = append(dst, Version)
	c.id(&from)
	c.id(&to)
	c.write(uint64(len(envs)))
	if err := c.messages(from, to, envs); err != nil {
		return dst, err
	}
	if c.err != nil { // from or to
		return dst, c.err
	}
	if n := len(c.buf) - len(dst); n > MaxFrame {
		return dst, fmt.Errorf("%w: a frame of %d bytes", ErrTooLarge, n)
	}
	return c.buf, nil
}

func (c *coder) messages(from, to paxos.NodeID, envs []paxos.Envelope) error {
	var last context
	for i := range envs {
		env := &envs[i]
		if env.From != from || env.To != to {
			return fmt.Errorf("%w: message %d goes from %s to %s in a frame from %s to %s",
				ErrMalformed, i, env.From, env.To, from, to)
		}
		at := len(c.buf)
		c.next = context{env.Cluster, env.Epoch}
		c.changed = c.next != last
		last = c.next
		c.message(env.Body)
		if c.err != nil {
			return fmt.Errorf("message %d, %T: %w", i, env.Body, c.err)
		}
		if len(c.buf)-at > MaxFrame {
			return fmt.Errorf("%w: message %d, %T, of %d bytes", ErrTooLarge, i, env.Body, len(c.buf)-at)
		}
	}
	return nil
}

// context is the cluster and epoch of an envelope, which usually equal those of the previous one.
type context struct {
	cluster paxos.ClusterID
	epoch   paxos.Epoch
}

// Decoder decodes frames. The zero Decoder is ready for use. It interns a bounded number of node
// names across frames, and is not safe for concurrent use.
type Decoder struct {
	coder
	envs []paxos.Envelope
}

// Decode decodes one frame and keeps no reference to it. The next call reuses the returned slice,
// but the contents of the envelopes remain valid. On failure it returns no envelopes, and
// ErrVersion, ErrTruncated, ErrMalformed or ErrTooLarge.
func (d *Decoder) Decode(frame []byte) (from, to paxos.NodeID, envs []paxos.Envelope, err error) {
	if cap(d.envs) > maxPooledTable {
		d.envs = nil
	}
	clear(d.envs)
	d.envs = d.envs[:0]
	switch {
	case len(frame) == 0:
		return from, to, nil, fmt.Errorf("%w: the frame is empty", ErrTruncated)
	case frame[0] != Version:
		return from, to, nil, fmt.Errorf("%w: frame of version %d, this node reads version %d",
			ErrVersion, frame[0], Version)
	case len(frame) > MaxFrame:
		return from, to, nil, fmt.Errorf("%w: a frame of %d bytes", ErrTooLarge, len(frame))
	}
	d.buf, d.pos, d.reading = frame, 1, true
	from, to, err = d.frame()
	d.reset()
	if err != nil {
		return paxos.NodeID{}, paxos.NodeID{}, nil, err
	}
	return from, to, d.envs, nil
}

func (d *Decoder) frame() (from, to paxos.NodeID, err error) {
	d.id(&from)
	d.id(&to)
	n := d.readUvarint()
	if n > uint64(d.left()) {
		d.fail(ErrTruncated, "%d messages announced, %d bytes left", n, d.left())
	}
	if n > MaxMessages {
		d.fail(ErrTooLarge, "%d messages in a frame", n)
	}
	if d.err != nil {
		return from, to, d.err
	}
	env := paxos.Envelope{From: from, To: to}
	for i := range n {
		var t byte
		d.byte(&t)
		if t&withContext != 0 {
			d.uvarint((*uint64)(&env.Cluster))
			d.uvarint((*uint64)(&env.Epoch))
		}
		t &^= withContext
		if types[t] == nil {
			d.fail(ErrMalformed, "unknown tag")
		}
		body := d.message(types[t])
		if d.err != nil {
			return from, to, fmt.Errorf("message %d, tag %d: %w", i, t, d.err)
		}
		d.envs = append(d.envs, env)
		d.envs[len(d.envs)-1].Body = body // cheaper than copying env just after a store to it
	}
	if d.left() > 0 {
		return from, to, fmt.Errorf("%w: %d bytes after the last message", ErrMalformed, d.left())
	}
	return from, to, nil
}
