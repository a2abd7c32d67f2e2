package dist

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

func (c *connection) sendPid(from, to etf.Pid, message etf.Term, size int) error {
	if !c.wire.isLocal(to) {
		return lib.ErrProcessIncarnation
	}
	return c.wire.overflow.send(c.router, from, to, message, size)
}

// sendName delivers to a registered name without looking up its pid.
func (c *connection) sendName(from etf.Pid, name string, message etf.Term, size int) error {
	err := lib.ErrProcessUnknown
	if !ergoext.Racing {
		err = c.router.RouteSendReg(from, gen.ProcessID{Name: name, Node: c.wire.name}, message)
	} else if c.wire.processByName(name) != nil { // see overflow.route
		return c.sendParked(from, name, message, size)
	}
	switch err {
	case lib.ErrProcessMailboxFull:
		return c.sendParked(from, name, message, size)
	case lib.ErrProcessUnknown:
		if plain, found := strings.CutPrefix(name, elixirPrefix); found {
			return c.sendName(from, plain, message, size)
		}
	}
	return err
}

// sendParked delivers to a registered name by pid, behind any messages parked for that process.
func (c *connection) sendParked(from etf.Pid, name string, message etf.Term, size int) error {
	p := c.wire.processByName(name)
	if p == nil {
		return lib.ErrProcessUnknown
	}
	return c.wire.overflow.send(c.router, from, p.Self(), message, size)
}

// isLocal reports whether pid belongs to the current incarnation of this node.
func (w *Wire) isLocal(pid etf.Pid) bool {
	return string(pid.Node) == w.name && pid.Creation == w.opts.Creation
}

// process returns a live local process, or nil. Unlike ergo's lookup, it checks the pid's creation.
func (w *Wire) process(pid etf.Pid) gen.Process {
	if !w.isLocal(pid) {
		return nil
	}
	return w.node.ProcessByPid(pid)
}

// elixirPrefix starts every Elixir module name. If a prefixed name is not registered, the message
// is delivered to the name without the prefix.
const elixirPrefix = "Elixir."

func (w *Wire) processByName(name string) gen.Process {
	if name == "" {
		return nil
	}
	p := w.node.ProcessByName(name)
	if plain, found := strings.CutPrefix(name, elixirPrefix); p == nil && found && plain != "" {
		p = w.node.ProcessByName(plain)
	}
	return p
}

// receiver returns the process to which a message is addressed, or nil.
func (w *Wire) receiver(m *control.Message) gen.Process {
	switch m.Op {
	case control.Send:
		return w.process(m.To.Pid)
	case control.AliasSend:
		return w.node.ProcessByAlias(etf.Alias(m.Ref))
	}
	return w.processByName(string(m.To.Name))
}

// mailboxRoom returns the free capacity of a process's mailbox. It returns MaxInt for a process
// that has exited, so that the send is attempted and fails.
func (w *Wire) mailboxRoom(pid etf.Pid) int {
	room := math.MaxInt
	if p := w.process(pid); p != nil {
		ergoext.While(p, func() {
			mailbox := p.ProcessChannels().Mailbox
			room = cap(mailbox) - len(mailbox)
		})
	}
	return room
}

// overflow buffers ("parks") messages for processes with a full mailbox, and delivers them in
// per-process order as room appears. DOWN and EXIT messages are always kept; others only while the
// total stays within limit bytes.
type overflow struct {
	// fragmentBytes is the memory of the messages that have partly arrived: see substituteFor.
	fragmentBytes atomic.Int64

	limit   int
	stats   *counters
	waiting atomic.Int32 // processes with parked messages; 0 allows direct delivery

	mu   sync.Mutex
	room func(etf.Pid) int // free mailbox capacity; checked first, because ergo logs every failed send
	// process looks up a local process; nil in tests.
	process  func(etf.Pid) gen.Process
	queues   map[etf.Pid][]parked
	bytes    int
	draining bool // the drain goroutine is running
}

type parked struct {
	router  node.CoreRouter
	from    etf.Pid
	message etf.Term
	size    int
}

// parkedOverhead is the number of bytes charged per parked message in addition to its payload.
const parkedOverhead = 128

// signalSize is the size charged for a DOWN or EXIT. It also marks the message as exempt from the
// limit.
const signalSize = 0

func (o *overflow) busy() bool { return o.waiting.Load() > 0 }

// holds reports whether messages are parked for a process.
func (o *overflow) holds(to etf.Pid) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.queues[to]) > 0
}

// send delivers a message, or parks it if the mailbox is full.
func (o *overflow) send(router node.CoreRouter, from, to etf.Pid, message etf.Term, size int) error {
	if !o.busy() || !o.holds(to) { // ergo passes the message to the process's fallback, if it has one
		if err := o.route(router, from, to, message); err != lib.ErrProcessMailboxFull {
			return err
		}
	}
	return o.add(to, parked{router, from, message, size + parkedOverhead})
}

// route passes a message to ergo. If the process is exiting, ergo finds a nil mailbox and drops the
// message. That is harmless but is a data race, which would fail users' tests, so race builds
// synchronize with the exit.
func (o *overflow) route(router node.CoreRouter, from, to etf.Pid, message etf.Term) (err error) {
	if ergoext.Racing && o.process != nil {
		err = lib.ErrProcessUnknown // also just after the exit, when ergo may still have the mailbox
		if p := o.process(to); p != nil {
			ergoext.While(p, func() { err = router.RouteSend(from, to, message) })
		}
		return err
	}
	return router.RouteSend(from, to, message)
}

// sendSignal delivers or parks a DOWN or EXIT, ignoring the limit.
func (o *overflow) sendSignal(router node.CoreRouter, from, to etf.Pid, message etf.Term) {
	if !o.busy() && o.route(router, from, to, message) != lib.ErrProcessMailboxFull {
		return
	}
	o.add(to, parked{router, from, message, signalSize})
}

// add parks a message behind the others for the same process. If there are none, it first tries to
// deliver the message.
func (o *overflow) add(to etf.Pid, p parked) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.queues[to]) == 0 && o.room(to) > 0 {
		if err := o.route(p.router, p.from, to, p.message); err != lib.ErrProcessMailboxFull {
			return err
		}
	}
	if p.size != signalSize && o.bytes+p.size > o.limit {
		o.stats.dropped.Add(1)
		return lib.ErrProcessMailboxFull
	}
	if o.queues == nil {
		o.queues = make(map[etf.Pid][]parked)
	}
	o.queues[to] = append(o.queues[to], p)
	o.bytes += p.size
	o.stats.parked.Add(1)
	o.waiting.Store(int32(len(o.queues)))
	if !o.draining {
		o.draining = true
		go o.drain()
	}
	return nil
}

// The bounds of the backoff between polls of full mailboxes.
const (
	minDrainDelay = 100 * time.Microsecond
	maxDrainDelay = 50 * time.Millisecond
)

// drain polls the mailboxes and delivers parked messages until none is left.
func (o *overflow) drain() {
	delay := minDrainDelay
	for {
		time.Sleep(delay)
		moved, left := o.deliverParked()
		if !left {
			return
		}
		delay = min(2*delay, maxDrainDelay)
		if moved {
			delay = minDrainDelay
		}
	}
}

// deliverParked delivers as many parked messages as the mailboxes can take. It reports whether any
// were delivered and whether any remain.
func (o *overflow) deliverParked() (moved, left bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for to, messages := range o.queues {
		n, room := 0, min(o.room(to), len(messages))
		for n < room && o.route(messages[n].router, messages[n].from, to, messages[n].message) != lib.ErrProcessMailboxFull {
			o.bytes -= messages[n].size
			messages[n] = parked{}
			n++
		}
		moved = moved || n > 0
		o.queues[to] = messages[n:]
		if n == len(messages) {
			delete(o.queues, to)
		}
	}
	o.waiting.Store(int32(len(o.queues)))
	o.draining = len(o.queues) > 0
	return moved, o.draining
}
