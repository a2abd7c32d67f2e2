package dist_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// rawPeer is a scripted peer on a raw socket, which can violate the protocol.
type rawPeer struct {
	t      testing.TB
	conn   net.Conn
	self   shake.Name
	cookie string
	rival  string // the address in an Ack that rejects it as a duplicate

	monitors []etf.Ref // monitors that the child has made, recorded by next
}

// knock opens a TCP connection to a child.
func knock(t testing.TB, c *child, name string) *rawPeer {
	t.Helper()
	conn, err := net.Dial("tcp", c.address())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	self := shake.Name{Flags: shake.Announced &^ shake.Fragments, Creation: 7, Name: name}
	return &rawPeer{t: t, conn: conn, self: self, cookie: "secret"}
}

func (p *rawPeer) send(message []byte) error { return shake.Write(p.conn, 2, message) }
func (p *rawPeer) recv() ([]byte, error)     { return shake.Read(p.conn, 2) }

// heard reads and parses one handshake message.
func heard[T any](p *rawPeer, parse func([]byte) (T, error)) (v T, err error) {
	b, err := p.recv()
	if err != nil {
		return v, err
	}
	return parse(b)
}

// hello sends the name and reads the status.
func (p *rawPeer) hello() (shake.Status, error) {
	if err := p.send(shake.AppendName(nil, p.self)); err != nil {
		return "", err
	}
	return heard(p, shake.ParseStatus)
}

// prove answers the challenge and reads the acknowledgement.
func (p *rawPeer) prove() error {
	c, err := heard(p, shake.ParseChallenge)
	if err != nil {
		return err
	}
	proofs := shake.Prove(p.cookie, p.self, c, 99)
	if err := p.send(shake.AppendReply(nil, shake.Reply{Challenge: 99, Digest: proofs.Dialer})); err != nil {
		return err
	}
	ack, err := heard(p, shake.ParseAck)
	if err == nil && !ack.Equal(proofs.Listener) {
		err = fmt.Errorf("wrong digest")
	}
	p.rival = ack.Rival
	return err
}

// linked completes a handshake. A node can keep a name for an instant after reporting its
// connection down, and then sends the status "alive". linked replies as a real node would, so the
// new connection succeeds.
func linked(t testing.TB, c *child, name string) *rawPeer {
	t.Helper()
	return knock(t, c, name).link(c)
}

func (p *rawPeer) link(c *child) *rawPeer {
	t := p.t
	t.Helper()
	status, err := p.hello()
	require.NoError(t, err)
	if status == shake.Alive {
		require.NoError(t, p.send(shake.AppendStatus(nil, shake.True)))
	} else {
		require.Equal(t, shake.OK, status)
	}
	require.NoError(t, p.prove())
	c.do(nil, "wait", p.self.Name)
	return p
}

// pid is a process of the peer.
func (p *rawPeer) pid(id uint64) etf.Pid {
	return etf.Pid{Node: etf.Atom(p.self.Name), ID: id, Creation: p.self.Creation}
}

func (p *rawPeer) ref(n uint32) etf.Ref {
	return etf.Ref{Node: etf.Atom(p.self.Name), Creation: p.self.Creation, ID: [5]uint32{n, 1, 2}}
}

// frame sends one frame: 112, a control tuple and maybe a payload.
func (p *rawPeer) frame(m control.Message, payload ...byte) error {
	b, err := m.Append([]byte{112, 131})
	require.NoError(p.t, err)
	return p.raw(append(b, payload...))
}

// signal sends a signal of one of the peer's processes to one of the child.
func (p *rawPeer) signal(op control.Op, from uint64, to etf.Pid, ref uint32) error {
	return p.frame(control.Message{Op: op, From: control.Who{Pid: p.pid(from)}, To: control.Who{Pid: to}, Ref: p.ref(ref)})
}

// raw sends bytes, each behind their length.
func (p *rawPeer) raw(frames ...[]byte) error {
	var all []byte
	for _, b := range frames {
		all = append(binary.BigEndian.AppendUint32(all, uint32(len(b))), b...)
	}
	_, err := p.conn.Write(all)
	return err
}

// next reads frames until there is a control message that is not a probe. tuple is its
// control tuple, with what follows.
func (p *rawPeer) next() (m control.Message, tuple, payload []byte, err error) {
	for {
		m, tuple, payload, err = p.read()
		if err == nil && m.Op == control.Monitor && m.To.Name == "" {
			p.monitors = append(p.monitors, m.Ref)
		}
		if err != nil || m.To.Name != "$dist_probe" {
			return m, tuple, payload, err
		}
	}
}

// read reads the next frame that is no tick.
func (p *rawPeer) read() (m control.Message, tuple, payload []byte, err error) {
	var b []byte
	for len(b) < 2 {
		var head [4]byte
		if _, err := io.ReadFull(p.conn, head[:]); err != nil {
			return m, nil, nil, err
		}
		b = make([]byte, binary.BigEndian.Uint32(head[:]))
		if _, err := io.ReadFull(p.conn, b); err != nil {
			return m, nil, nil, err
		}
	}
	m, payload, err = control.Parse(b[2:], nil)
	return m, b[2:], payload, err
}

// ask makes a gen_server call to the child's agent and returns the answer.
func (p *rawPeer) ask(request any) any {
	p.t.Helper()
	payload, err := term.Encode(etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{p.pid(5), p.ref(77)}, request})
	require.NoError(p.t, err)
	require.NoError(p.t, toAgent(payload...)(p))
	for {
		m, _, rest, err := p.next()
		require.NoError(p.t, err)
		if m.Op == control.Send && m.To.Pid == p.pid(5) {
			v, err := term.Decode(rest)
			require.NoError(p.t, err)
			return v.(etf.Tuple)[1]
		}
	}
}

// cut reports whether the other side closes the connection.
func (p *rawPeer) cut() bool {
	p.conn.SetDeadline(time.Now().Add(patience))
	_, err := io.Copy(io.Discard, p.conn)
	ne, isNet := err.(net.Error)
	return !isNet || !ne.Timeout()
}

// monitorOfAgent asks for a monitor of the child's agent, by name.
func (p *rawPeer) monitorOfAgent(ref uint32) control.Message {
	return control.Message{Op: control.Monitor, From: control.Who{Pid: p.pid(5)}, To: control.Who{Name: "agent"}, Ref: p.ref(ref)}
}

// tie links and monitors a process of the child from the peer's side.
func (p *rawPeer) tie(agent etf.Pid) {
	p.signal(control.Link, 20, agent, 0)
	p.signal(control.Monitor, 22, agent, 22)
	p.frame(p.monitorOfAgent(23))
}

// answerProbes answers monitors of names, as a living node does.
func (p *rawPeer) answerProbes() {
	for {
		m, _, _, err := p.read()
		if err != nil {
			return
		}
		if m.Op == control.Monitor {
			p.frame(control.Message{Op: control.MonitorExit, From: m.To, To: m.From, Ref: m.Ref, Reason: "noproc"})
		}
	}
}

// tick sends ticks for as long as the connection is open.
func (p *rawPeer) tick() {
	for p.raw([]byte{}) == nil {
		time.Sleep(50 * time.Millisecond)
	}
}

// proxy simulates a partition between two nodes, in either direction. It discards bytes without
// closing a connection.
type proxy struct {
	listener net.Listener
	target   string

	mu    sync.Mutex
	there bool // bytes to the target pass
	back  bool // bytes from the target pass

	pace int // bytes per second towards the target; 0 is no limit. Set before it is used.
}

func startProxy(t testing.TB, target string) *proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &proxy{listener: l, target: target, there: true, back: true}
	t.Cleanup(func() { l.Close() })
	go p.run()
	return p
}

func (p *proxy) address() string { return p.listener.Addr().String() }

// pass sets which directions work.
func (p *proxy) pass(there, back bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.there, p.back = there, back
}

func (p *proxy) run() {
	for {
		in, err := p.listener.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", p.target)
		if err != nil {
			in.Close()
			continue
		}
		go p.copy(out, in, &p.there)
		go p.copy(in, out, &p.back)
	}
}

// copy forwards bytes and the close. A partitioned direction loses both, which leaves the other
// side with a half-open connection.
func (p *proxy) copy(to, from net.Conn, open *bool) {
	b := make([]byte, 32<<10)
	for {
		n, err := from.Read(b)
		p.mu.Lock()
		pass := *open
		p.mu.Unlock()
		if pass && n > 0 {
			if p.pace > 0 && open == &p.there {
				time.Sleep(time.Duration(n) * time.Second / time.Duration(p.pace))
			}
			_, err = to.Write(b[:n])
		}
		if err != nil {
			if pass {
				to.Close()
			}
			return
		}
	}
}
