package dist

import (
	"encoding/binary"
	"sync"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

func (l *link) Send(from gen.Process, to etf.Pid, message etf.Term) error {
	if _, alias := replyTo(message); alias != (etf.Ref{}) {
		return l.SendAlias(from, etf.Alias(alias), message)
	}
	m := control.Message{Op: control.Send, To: control.Who{Pid: to}}
	if l.has(shake.SendSender) {
		m.From.Pid = from.Self()
	}
	return l.postMessage(m, message)
}

func (l *link) SendReg(from gen.Process, to gen.ProcessID, message etf.Term) error {
	return l.postMessage(control.Message{Op: control.RegSend, From: control.Who{Pid: from.Self()},
		To: control.Who{Name: etf.Atom(to.Name)}}, message)
}

func (l *link) SendAlias(from gen.Process, to etf.Alias, message etf.Term) error {
	m := control.Message{Op: control.AliasSend, From: control.Who{Pid: from.Self()}, Ref: etf.Ref(to)}
	if !l.has(shake.Alias) {
		if !l.has(shake.AltactSig) {
			return lib.ErrPeerUnsupported
		}
		m.Op = control.AltactAlias
	}
	return l.postMessage(m, message)
}

// postMessage enqueues a process message. If a gen_server reply cannot be encoded, the caller receives a
// DOWN instead.
func (l *link) postMessage(m control.Message, message etf.Term) error {
	err := l.post(m, message, true)
	if err != nil && err != lib.ErrNoRoute {
		if monitor, _ := replyTo(message); monitor != (etf.Ref{}) {
			l.noReply(monitor, err)
		}
	}
	return err
}

// signal enqueues a control message. It never writes inline, so the caller may hold locks.
func (l *link) signal(m control.Message) error { return l.post(m, nil, false) }

// maxPooledBytes is the capacity of the largest buffer that is returned to the pool.
const keepMax = chunkSize

// frames pools the buffers in which frames are encoded.
var frames = sync.Pool{New: func() any { return new(make([]byte, 0, 1024)) }}

// post encodes and enqueues a control message and its payload. An encoding error loses only this message; a
// full queue disconnects the peer. eager allows an inline write, and requires that the caller hold no lock.
func (l *link) post(m control.Message, message etf.Term, eager bool) error {
	buffer := frames.Get().(*[]byte)
	b, err := l.encode((*buffer)[:0], &m, message)
	taken := false
	if err != nil {
		l.wire.stats.encodeErrors.Add(1)
	} else {
		taken, err = l.queue.push(b, eager)
		err = l.queued(err)
	}
	if !taken && cap(b) <= keepMax {
		*buffer = b
		frames.Put(buffer)
	}
	return err
}

// onEnqueue handles the result of an enqueue: it counts the frame on success, and disconnects the peer if
// the queue is full.
func (l *link) queued(err error) error {
	switch err {
	case nil:
		l.messagesOut.Add(1)
		return nil
	case errQueueFull:
		l.close(ErrStalled)
	}
	return lib.ErrNoRoute
}

// passThrough is the first byte of a frame without a distribution header.
const passThrough = 112

// encode appends a length-prefixed frame: a control tuple, optionally followed by a message or exit reason.
// With fragmentation, every frame has a distribution header and its terms have no version byte.
func (l *link) encode(dst []byte, m *control.Message, message etf.Term) ([]byte, error) {
	head, lead := []byte{passThrough, ext.Version}, []byte{ext.Version}
	if l.queue.cuts {
		head, lead = frame.Header, nil
	}
	b, err := m.Append(append(append(dst, 0, 0, 0, 0), head...))
	switch {
	case err != nil:
	case m.IsMessage():
		b, err = appendTerm(append(b, lead...), message, 0)
	case m.Payload:
		b = ext.AppendReason(append(b, lead...), m.Reason)
	}
	size := len(b) - 4
	if err == nil && size > l.wire.opts.MaxFrame {
		err = ErrTooLarge
	}
	binary.BigEndian.PutUint32(b, uint32(size))
	return b, err
}

// Nodes that run this package can exchange application frames alongside process messages. These frames
// bypass mailboxes for minimal latency: the connection's reader calls the handler directly, and the sender
// writes inline unless another write is in progress.

// appFrameTag is the first byte of an application frame. No Erlang frame starts with it, and Erlang nodes
// are never sent one.
const ownFrame = 'S'

// FrameHead is the number of bytes that a sender must reserve for the header at the start of a frame; see
// FrameWriter.
const FrameHead = 5

// HandleFrames sets the handler for application frames, which peers send with FrameWriter. The handler runs
// on the connection's reader goroutine and blocks further reads; frame is valid only until it returns. more
// reports that another frame is already buffered, which lets the handler batch. If the buffered data
// contains no further application frame, the handler is called once more with a nil frame.
func (w *Wire) HandleFrames(handle func(peer string, frame []byte, more bool)) {
	w.frames.Store(&handle)
}

// FrameWriter returns a function that sends application frames to a node, or nil if the node is
// disconnected or is an Erlang node. The function overwrites the first FrameHead bytes of frame. It does
// not block and does not retain frame.
func (w *Wire) FrameWriter(name string) func(frame []byte) error {
	if l := w.table.link(name); l != nil && l.ours {
		return l.writeFrame
	}
	return nil
}

func (l *link) writeFrame(b []byte) error {
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	b[4] = ownFrame
	return l.queued(l.queue.write(b))
}
