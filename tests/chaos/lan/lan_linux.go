// Package lan is a network of machines inside this one. Each machine is a network namespace
// with one interface, and this program is the switch between them. So every packet can be
// lost, delayed, duplicated or reordered, in each direction of each pair, whatever the
// kernel was built with.
//
// It needs root and /dev/net/tun. The namespaces have no names. However the program ends,
// they disappear with their interfaces and processes, and the host's own network is never
// changed.
package lan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Path is what happens to packets in one direction between two machines. The zero Path
// delivers them at once.
type Path struct {
	Cut bool
	// Loss and Double are probabilities.
	Loss, Duplication float64
	// Delay is the minimum delay of a packet, and Jitter the random addition, by which
	// packets can overtake each other.
	Delay, Jitter time.Duration
}

// LAN is a set of machines, numbered from 0, and the switch between them.
type LAN struct {
	machines []*Machine
	// paths[from][to] are read for every packet.
	paths [][]atomic.Pointer[Path]
	// delayLines[from][to] have the packets that are on their way and take a fixed time.
	delayLines [][]chan delayedPacket
	tap        atomic.Pointer[Tap]

	mu     sync.Mutex
	random *rand.Rand
	closed atomic.Bool
	done   chan struct{}
}

// subnet has the addresses of the machines, inside their namespaces.
const subnet = "10.77.0.%d"

// New makes machines, all connected. seed determines the random numbers.
func New(machines int, seed uint64) (*LAN, error) {
	l := &LAN{random: rand.New(rand.NewPCG(seed, 0x6c616e)), done: make(chan struct{})} // "lan"
	for i := range machines {
		m, err := newMachine(netip.MustParseAddr(fmt.Sprintf(subnet, i+1)))
		if err != nil {
			l.Close()
			return nil, err
		}
		l.machines = append(l.machines, m)
		l.paths = append(l.paths, make([]atomic.Pointer[Path], machines))
		l.delayLines = append(l.delayLines, make([]chan delayedPacket, machines))
	}
	for i := range l.machines {
		for j := range l.machines {
			l.Set(i, j, Path{})
			l.delayLines[i][j] = make(chan delayedPacket, maxDelayed)
			go l.runDelayLine(i, j)
		}
	}
	for i := range l.machines {
		go l.readLoop(i)
	}
	return l, nil
}

// Machine returns a machine by its number.
func (l *LAN) Machine(i int) *Machine { return l.machines[i] }

// Len is how many machines there are.
func (l *LAN) Len() int { return len(l.machines) }

// Set changes the path from one machine to another.
func (l *LAN) Set(from, to int, p Path) { l.paths[from][to].Store(&p) }

// Tap inspects a packet before the packet takes its path. The sender's later packets wait until it
// returns. It must not keep the packet.
type Tap func(from, to int, packet []byte)

// SetTap installs a Tap for all packets; nil removes it.
func (l *LAN) SetTap(tap Tap) { l.tap.Store(&tap) }

// Close ends the machines, and the processes that run on them.
func (l *LAN) Close() {
	if l.closed.Swap(true) {
		return
	}
	for _, m := range l.machines {
		m.close()
	}
	close(l.done)
}

// readLoop delivers the packets of a machine.
func (l *LAN) readLoop(from int) {
	packet := make([]byte, 1<<16)
	for {
		n, err := l.machines[from].tun.Read(packet)
		if err != nil {
			if !l.closed.Load() && !errors.Is(err, os.ErrClosed) {
				fmt.Fprintf(os.Stderr, "lan: machine %d is cut off: %v\n", from, err)
			}
			return
		}
		if to, ok := l.destination(packet[:n]); ok && to != from {
			l.forward(from, to, packet[:n])
		}
	}
}

// destination reads the receiver of an IPv4 packet. The only other packets are multicasts of
// the kernel.
func (l *LAN) destination(packet []byte) (int, bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 {
		return 0, false
	}
	to := int(packet[19]) - 1
	return to, to >= 0 && to < len(l.machines)
}

func (l *LAN) forward(from, to int, packet []byte) {
	if tap := l.tap.Load(); tap != nil && *tap != nil {
		(*tap)(from, to, packet)
	}
	p := l.paths[from][to].Load()
	if p.Cut {
		return
	}
	times, delay := l.drawFaults(p)
	if delay == 0 {
		for range times {
			l.deliver(to, packet)
		}
		return
	}
	packet = append([]byte(nil), packet...)
	for range times {
		if p.Jitter > 0 {
			time.AfterFunc(delay, func() { l.deliverUnlessCut(from, to, packet) })
			continue
		}
		select {
		case l.delayLines[from][to] <- delayedPacket{time.Now().Add(delay), packet}:
		default: // lost
		}
	}
}

// delayedPacket is a packet that arrives at a time.
type delayedPacket struct {
	at     time.Time
	packet []byte
}

// maxDelayed is how many packets are on their way at most, in one direction between two machines.
const maxDelayed = 1 << 14

// runDelayLine delivers packets that take a fixed time, in their order, as a cable does. Timers of their own
// would let them overtake each other, and TCP takes that for a loss. A timer of Go is also up to a
// millisecond late.
func (l *LAN) runDelayLine(from, to int) {
	for {
		select {
		case x := <-l.delayLines[from][to]:
			for wait := time.Until(x.at); wait > 0; wait = time.Until(x.at) {
				t := unix.NsecToTimespec(int64(wait))
				_ = unix.Nanosleep(&t, nil) // a signal may end it early
			}
			l.deliverUnlessCut(from, to, x.packet)
		case <-l.done:
			return
		}
	}
}

// deliverUnlessCut delivers a packet, unless the cable was cut meanwhile.
func (l *LAN) deliverUnlessCut(from, to int, packet []byte) {
	if !l.paths[from][to].Load().Cut {
		l.deliver(to, packet)
	}
}

// drawFaults decides at random how often a packet arrives, and when.
func (l *LAN) drawFaults(p *Path) (times int, delay time.Duration) {
	if *p == (Path{}) {
		return 1, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	times = 1
	if l.random.Float64() < p.Loss {
		times = 0
	} else if l.random.Float64() < p.Duplication {
		times = 2
	}
	return times, p.Delay + time.Duration(l.random.Float64()*float64(p.Jitter))
}

// deliver delivers a packet. If the queue is full, the packet is lost, as on a real
// network.
func (l *LAN) deliver(to int, packet []byte) {
	_, _ = l.machines[to].tun.Write(packet)
}
