// Package lan is a virtual network for fault injection. Each machine is a network namespace with
// one TUN interface, and this process is the switch between them. It can therefore drop, delay,
// duplicate or reorder packets, per direction and pair of machines, regardless of the kernel's
// configuration.
//
// It needs root and /dev/net/tun. The namespaces are anonymous, so they disappear with their
// interfaces and processes however this process exits. The host's network is never changed.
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

// Path describes the faults in one direction between two machines. The zero Path delivers every
// packet immediately.
type Path struct {
	Cut bool
	// Loss and Duplication are probabilities per packet.
	Loss, Duplication float64
	// Delay is the minimum delay of a packet. Jitter is the maximum random addition, which reorders
	// packets.
	Delay, Jitter time.Duration
}

// LAN is a set of machines, numbered from 0, and the switch between them.
type LAN struct {
	machines []*Machine
	// paths[from][to] are read for every packet.
	paths [][]atomic.Pointer[Path]
	// delayLines[from][to] queue the packets in flight that have a fixed delay.
	delayLines [][]chan delayedPacket
	tap        atomic.Pointer[Tap]

	mu     sync.Mutex
	random *rand.Rand
	closed atomic.Bool
	done   chan struct{}
}

// subnet is the format of the machines' addresses inside their namespaces.
const subnet = "10.77.0.%d"

// New creates fully connected machines. seed seeds the random faults.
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

// Len returns the number of machines.
func (l *LAN) Len() int { return len(l.machines) }

// Set changes the path from one machine to another.
func (l *LAN) Set(from, to int, p Path) { l.paths[from][to].Store(&p) }

// Tap inspects a packet before the packet takes its path. The sender's later packets wait until it
// returns. It must not keep the packet.
type Tap func(from, to int, packet []byte)

// SetTap installs a Tap for all packets; nil removes it.
func (l *LAN) SetTap(tap Tap) { l.tap.Store(&tap) }

// Close removes the machines and kills their processes.
func (l *LAN) Close() {
	if l.closed.Swap(true) {
		return
	}
	for _, m := range l.machines {
		m.close()
	}
	close(l.done)
}

// readLoop forwards the packets that a machine sends.
func (l *LAN) readLoop(from int) {
	packet := make([]byte, 1<<16)
	for {
		n, err := l.machines[from].tun.Read(packet)
		if err != nil {
			if !l.closed.Load() && !errors.Is(err, os.ErrClosed) {
				fmt.Fprintf(os.Stderr, "lan: machine %d is disconnected: %v\n", from, err)
			}
			return
		}
		if to, ok := l.destination(packet[:n]); ok && to != from {
			l.forward(from, to, packet[:n])
		}
	}
}

// destination returns the machine that an IPv4 packet is addressed to. The only other packets are
// multicasts of the kernel.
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

// delayedPacket is a packet with its time of arrival.
type delayedPacket struct {
	at     time.Time
	packet []byte
}

// maxDelayed is the capacity of a delay line, in packets.
const maxDelayed = 1 << 14

// runDelayLine delivers packets with a fixed delay in FIFO order. A timer per packet would reorder
// them, which TCP treats as loss, and Go timers fire up to a millisecond late.
func (l *LAN) runDelayLine(from, to int) {
	for {
		select {
		case x := <-l.delayLines[from][to]:
			for wait := time.Until(x.at); wait > 0; wait = time.Until(x.at) {
				t := unix.NsecToTimespec(int64(wait))
				_ = unix.Nanosleep(&t, nil) // a signal may interrupt it
			}
			l.deliverUnlessCut(from, to, x.packet)
		case <-l.done:
			return
		}
	}
}

// deliverUnlessCut delivers a delayed packet, unless its path was cut meanwhile.
func (l *LAN) deliverUnlessCut(from, to int, packet []byte) {
	if !l.paths[from][to].Load().Cut {
		l.deliver(to, packet)
	}
}

// drawFaults randomly chooses the number of copies of a packet, and their delay.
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

// deliver writes a packet to a machine's interface. A full queue drops it, as on a real network.
func (l *LAN) deliver(to int, packet []byte) {
	_, _ = l.machines[to].tun.Write(packet)
}
