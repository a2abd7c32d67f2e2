package dist

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/ergofix"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

func (l *link) sendPid(from, to etf.Pid, message etf.Term, size int) error {
	if !l.wire.isLocal(to) {
		return lib.ErrProcessIncarnation
	}
	return l.wire.park.send(l.router, from, to, message, size)
}

// sendName delivers to a registered name without looking up its pid.
func (l *link) sendName(from etf.Pid, name string, message etf.Term, size int) error {
	err := lib.ErrProcessUnknown
	if !ergofix.Racing {
		err = l.router.RouteSendReg(from, gen.ProcessID{Name: name, Node: l.wire.name}, message)
	} else if l.wire.processByName(name) != nil { // see overflow.route
		return l.sendParked(from, name, message, size)
	}
	switch err {
	case lib.ErrProcessMailboxFull:
		return l.sendParked(from, name, message, size)
	case lib.ErrProcessUnknown:
		if plain, found := strings.CutPrefix(name, elixirPrefix); found {
			return l.sendName(from, plain, message, size)
		}
	}
	return err
}

// sendParked delivers to a registered name by pid, behind any messages parked for that process.
func (l *link) sendParked(from etf.Pid, name string, message etf.Term, size int) error {
	p := l.wire.processByName(name)
	if p == nil {
		return lib.ErrProcessUnknown
	}
	return l.wire.park.send(l.router, from, p.Self(), message, size)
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

// elixirPrefix starts every Elixir module name. If a prefixed name is not registered, the message is
// delivered to the name without the prefix.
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

// mailboxRoom returns the free capacity of a process's mailbox. It returns MaxInt for a process that has
// exited, so that the send is attempted and fails.
func (w *Wire) room(pid etf.Pid) int {
	room := math.MaxInt
	if p := w.process(pid); p != nil {
		ergofix.While(p, func() {
			mailbox := p.ProcessChannels().Mailbox
			room = cap(mailbox) - len(mailbox)
		})
	}
	return room
}

// overflow buffers ("parks") messages for processes with a full mailbox, and delivers them in per-process
// order as room appears. DOWN and EXIT messages are always kept; others only while the total stays within
// limit bytes.
type park struct {
	limit   int
	stats   *counters
	waiting atomic.Int32 // processes with parked messages; 0 allows direct delivery

	mu   sync.Mutex
	room func(etf.Pid) int // free mailbox capacity; checked first, because ergo logs every failed send
	// process looks up a local process; nil in tests.
	process func(etf.Pid) gen.Process
	lanes   map[etf.Pid][]parked
	bytes   int
	moving  bool // the drain goroutine is running
}

type parked struct {
	router  node.CoreRouter
	from    etf.Pid
	message etf.Term
	size    int
}

// parkedOverhead is the number of bytes charged per parked message in addition to its payload.
const parkedOverhead = 128

// signalSize is the size charged for a DOWN or EXIT. It also marks the message as exempt from the limit.
const mustSize = 0

func (k *park) busy() bool { return k.waiting.Load() > 0 }

// send delivers a message, or parks it if the mailbox is full.
func (k *park) send(router node.CoreRouter, from, to etf.Pid, message etf.Term, size int) error {
	if !k.busy() {
		if err := k.route(router, from, to, message); err != lib.ErrProcessMailboxFull {
			return err
		}
	}
	return k.add(to, parked{router, from, message, size + parkedOverhead})
}

// route passes a message to ergo. If the process is exiting, ergo finds a nil mailbox and drops the
// message. That is harmless but is a data race, which would fail users' tests, so race builds synchronize
// with the exit.
func (k *park) route(router node.CoreRouter, from, to etf.Pid, message etf.Term) (err error) {
	if ergofix.Racing && k.process != nil {
		err = lib.ErrProcessUnknown // also just after the exit, when ergo may still have the mailbox
		if p := k.process(to); p != nil {
			ergofix.While(p, func() { err = router.RouteSend(from, to, message) })
		}
		return err
	}
	return router.RouteSend(from, to, message)
}

// sendSignal delivers or parks a DOWN or EXIT, ignoring the limit.
func (k *park) must(router node.CoreRouter, from, to etf.Pid, message etf.Term) {
	if !k.busy() && k.route(router, from, to, message) != lib.ErrProcessMailboxFull {
		return
	}
	k.add(to, parked{router, from, message, mustSize})
}

// add parks a message behind the others for the same process. If there are none, it first tries to deliver
// the message.
func (k *park) add(to etf.Pid, p parked) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.lanes[to]) == 0 && k.room(to) > 0 {
		if err := k.route(p.router, p.from, to, p.message); err != lib.ErrProcessMailboxFull {
			return err
		}
	}
	if p.size != mustSize && k.bytes+p.size > k.limit {
		k.stats.dropped.Add(1)
		return lib.ErrProcessMailboxFull
	}
	if k.lanes == nil {
		k.lanes = make(map[etf.Pid][]parked)
	}
	k.lanes[to] = append(k.lanes[to], p)
	k.bytes += p.size
	k.stats.parked.Add(1)
	k.waiting.Store(int32(len(k.lanes)))
	if !k.moving {
		k.moving = true
		go k.move()
	}
	return nil
}

// The bounds of the backoff between polls of full mailboxes.
const (
	parkPauseMin = 100 * time.Microsecond
	parkPauseMax = 50 * time.Millisecond
)

// drain polls the mailboxes and delivers parked messages until none is left.
func (k *park) move() {
	pause := parkPauseMin
	for {
		time.Sleep(pause)
		moved, left := k.sweep()
		if !left {
			return
		}
		pause = min(2*pause, parkPauseMax)
		if moved {
			pause = parkPauseMin
		}
	}
}

// deliverParked delivers as many parked messages as the mailboxes can take. It reports whether any were
// delivered and whether any remain.
func (k *park) sweep() (moved, left bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for to, lane := range k.lanes {
		n, room := 0, min(k.room(to), len(lane))
		for n < room && k.route(lane[n].router, lane[n].from, to, lane[n].message) != lib.ErrProcessMailboxFull {
			k.bytes -= lane[n].size
			lane[n] = parked{}
			n++
		}
		moved = moved || n > 0
		if k.lanes[to] = lane[n:]; n == len(lane) {
			delete(k.lanes, to)
		}
	}
	k.waiting.Store(int32(len(k.lanes)))
	k.moving = len(k.lanes) > 0
	return moved, k.moving
}
