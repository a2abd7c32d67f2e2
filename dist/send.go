package dist

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

func (c *connection) Send(from gen.Process, to etf.Pid, message etf.Term) error {
	if _, alias := replyTo(message); alias != (etf.Ref{}) {
		return c.SendAlias(from, etf.Alias(alias), message)
	}
	m := control.Message{Op: control.Send, To: control.Who{Pid: to}}
	if c.has(shake.SendSender) {
		m.From.Pid = from.Self()
	}
	return c.postMessage(from, m, message)
}

func (c *connection) SendReg(from gen.Process, to gen.ProcessID, message etf.Term) error {
	return c.postMessage(from, control.Message{Op: control.RegSend, From: control.Who{Pid: from.Self()},
		To: control.Who{Name: etf.Atom(to.Name)}}, message)
}

func (c *connection) SendAlias(from gen.Process, to etf.Alias, message etf.Term) error {
	m := control.Message{Op: control.AliasSend, From: control.Who{Pid: from.Self()}, Ref: etf.Ref(to)}
	if !c.offers(shake.Alias) {
		if !c.offers(shake.AltactSig) {
			return lib.ErrPeerUnsupported
		}
		m.Op = control.AltactAlias
	}
	return c.postMessage(from, m, message)
}

// postMessage enqueues a process message. If a gen_server reply cannot be encoded, the caller
// receives a DOWN instead.
//
// The application's processes on a DropIn node never write inline. ergo's Send returns before the
// message leaves, and programs such as gen.Raft record a request only after they have sent it.
func (c *connection) postMessage(from gen.Process, m control.Message, message etf.Term) (err error) {
	switch {
	case !c.wire.opts.DropIn && !c.offers(shake.ExactSend) && !from.Compression():
		err = c.post(m, message, true)
	case ergoext.IsOwn(from.Behavior()):
		m.Exact = c.offers(shake.ExactSend)
		err = c.post(m, message, true)
	case !c.wire.opts.DropIn:
		err = c.postFrom(from, m, message, true)
	case c.isStale(m.To.Pid.Creation), c.isStale(m.Ref.Creation):
		return lib.ErrProcessIncarnation
	case message == nil && (c.isErgoPeer || c.offers(shake.ExactSend)):
		err = c.postFrom(from, m, noPayload{}, false)
	default:
		err = c.postFrom(from, m, ergoTerm{message}, false)
	}
	if err != nil && err != lib.ErrNoRoute {
		if monitor, _ := replyTo(message); monitor != (etf.Ref{}) {
			c.failCall(monitor, err)
		}
	}
	return err
}

// isStale reports whether the creation of a pid or alias is that of another incarnation of the
// peer.
func (c *connection) isStale(creation uint32) bool {
	return creation != 0 && c.peer.Creation != 0 && creation != c.peer.Creation
}

// noPayload omits the payload of a frame, which is how ergo sends nil.
type noPayload struct{}

// signal enqueues a control message. It never writes inline, so the caller may hold locks.
func (c *connection) signal(m control.Message) error { return c.post(m, nil, false) }

// maxPooledBytes is the capacity of the largest buffer that is returned to the pool.
const maxPooledBytes = chunkSize

// frames pools the buffers in which frames are encoded.
var frames = sync.Pool{New: func() any { return new(make([]byte, 0, 1024)) }}

// post encodes and enqueues a control message and its payload. An encoding error loses only this
// message; a full queue disconnects the peer. eager allows an inline write, and requires that the
// caller hold no lock.
func (c *connection) post(m control.Message, message etf.Term, eager bool) error {
	return c.postFrom(nil, m, message, eager)
}

// postFrom is post for a message of one of the application's processes, if from is set. It applies
// the process's compression, and on a DropIn node waits for room in the queue.
func (c *connection) postFrom(from gen.Process, m control.Message, message etf.Term, eager bool) error {
	buffer := frames.Get().(*[]byte)
	b, err := c.encode((*buffer)[:0], &m, message)
	taken := false
	if err != nil {
		c.wire.stats.encodeErrors.Add(1)
		if from != nil && c.wire.opts.DropIn { // as in ergo, whose programs rarely check the result of a send
			c.wire.limited.Warn("message not sent", "peer", c.peer.Name, "error", err)
		}
	} else {
		if from != nil && from.Compression() && len(b) > from.CompressionThreshold() && c.queue.canFragment && c.offers(shake.Compression) {
			b = frame.Compress(b, from.CompressionLevel())
		}
		if from != nil && c.wire.opts.DropIn {
			c.pace()
			defer c.pacing.Unlock()
		}
		taken, err = c.queue.push(b, eager)
		err = c.onEnqueue(err)
	}
	if !taken && cap(b) <= maxPooledBytes {
		*buffer = b
		frames.Put(buffer)
	}
	return err
}

// maxBacklog is the number of queued bytes above which the application's processes on a DropIn node
// wait. It is below the backlog at which the store's messages pause.
const maxBacklog = 4 << 20

// pace waits until the queue has room or the connection is closed, and returns with c.pacing held.
// The heartbeat closes a connection whose peer stops reading.
func (c *connection) pace() {
	c.pacing.Lock()
	for c.queue.waiting() > min(maxBacklog, c.wire.opts.QueueBytes/4) && !c.isClosed() {
		time.Sleep(time.Millisecond)
	}
}

// onEnqueue handles the result of an enqueue: it counts the frame on success, and disconnects the
// peer if the queue is full.
func (c *connection) onEnqueue(err error) error {
	switch err {
	case nil:
		c.messagesOut.Add(1)
		return nil
	case errQueueFull:
		c.close(ErrStalled)
	}
	return lib.ErrNoRoute
}

// passThrough is the first byte of a frame without a distribution header.
const passThrough = 112

// encode appends a length-prefixed frame: a control tuple, optionally followed by a message or exit
// reason. With fragmentation, every frame has a distribution header and its terms have no version
// byte.
func (c *connection) encode(dst []byte, m *control.Message, message etf.Term) ([]byte, error) {
	head, lead := []byte{passThrough, ext.Version}, []byte{ext.Version}
	if c.queue.canFragment {
		head, lead = frame.Header, nil
	}
	if m.AtomReason && m.Reason == "kill" && c.isErlangPeer() {
		m.Reason = "killed"
	}
	_, omitted := message.(noPayload)
	b, err := m.Append(append(append(dst, 0, 0, 0, 0), head...))
	switch {
	case err != nil, omitted:
	case m.IsMessage(), m.Op == control.SpawnRequest, m.Payload && message != nil:
		start := len(b) + len(lead)
		if b, err = c.appendMessage(append(b, lead...), message); err == nil {
			err = c.checkDecodable(b[start:])
		}
	case m.Payload:
		b = m.AppendReason(append(b, lead...))
	}
	size := len(b) - 4
	if err == nil && size > c.wire.opts.MaxFrame {
		err = ErrTooLarge
	}
	binary.BigEndian.PutUint32(b, uint32(size))
	return b, err
}

// Nodes that run this package can exchange application frames alongside process messages. These
// frames bypass mailboxes for minimal latency: the connection's reader calls the handler directly,
// and the sender writes inline unless another write is in progress.

// appFrameTag is the first byte of an application frame. No Erlang frame starts with it, and Erlang
// nodes are never sent one.
const appFrameTag = 'S'

// FrameHead is the number of bytes that a sender must reserve for the header at the start of a
// frame; see FrameWriter.
const FrameHead = 5

// HandleFrames sets the handler for application frames, which peers send with FrameWriter. The
// handler runs on the connection's reader goroutine and blocks further reads; frame is valid only
// until it returns. more reports that another frame is already buffered, which lets the handler
// batch. If the buffered data contains no further application frame, the handler is called once
// more with a nil frame.
func (w *Wire) HandleFrames(handle func(peer string, frame []byte, more bool)) {
	w.frameHandler.Store(&handle)
}

// FrameWriter returns a function that sends application frames to a node, or nil if the node is
// disconnected or does not run this package. The function overwrites the first FrameHead bytes of
// frame. It does not block and does not retain frame.
func (w *Wire) FrameWriter(name string) func(frame []byte) error {
	if c := w.table.connection(name); c != nil && c.isGoPeer {
		return c.writeFrame
	}
	return nil
}

func (c *connection) writeFrame(b []byte) error {
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	b[4] = appFrameTag
	return c.onEnqueue(c.queue.write(b))
}
