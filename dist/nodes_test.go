package dist_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// pair starts two nodes and connects them.
func pair(t testing.TB, config childConfig) (a, b *child) {
	config.Name = "a@127.0.0.1"
	a = startChild(t, config)
	config.Name = "b@127.0.0.1"
	b = startChild(t, config)
	join(t, a, b)
	return a, b
}

func TestPeersAndEventsDescribeConnection(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{})
	there, here := get[[]dist.Peer](a, "peers"), get[[]dist.Peer](b, "peers")
	require.Len(t, there, 1)
	require.Len(t, here, 1)
	require.Equal(t, b.name, there[0].Name)
	require.NotZero(t, there[0].Creation)
	require.NotZero(t, there[0].Flags)
	require.True(t, there[0].Dialed)
	require.False(t, here[0].Dialed)
	b.Kill()
	requireEvents(t, a, "b@127.0.0.1 true", "b@127.0.0.1 false")
}

// requireEvents waits until a node has seen just these events.
func requireEvents(t testing.TB, c *child, want ...string) {
	t.Helper()
	var events []string
	expect.Eventually(t, "events", func() bool {
		c.do(&events, "events")
		return len(events) >= len(want)
	})
	require.Equal(t, want, events)
}

func TestOrderIsKeptWhenMailboxOverflows(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{})
	b.do(nil, "spawn", "small", "small", 50)
	const n = 20000
	for _, to := range []string{"agent", "small"} {
		require.Zero(t, get[int](a, "burst", b.name, to, n, 20))
		for i, text := range waitLog(t, b, to, n) {
			number, _, _ := strings.Cut(text, "|")
			require.Equal(t, strconv.Itoa(i), number)
		}
	}
}

// Messages wait for room in the mailbox, however the process is addressed.
func TestOrderIsKeptAcrossPidNameAndAlias(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	p := linked(t, a, "p@127.0.0.1")
	pid := get[etf.Pid](a, "spawn", "small", "small", 10)
	from, alias := control.Who{Pid: p.pid(5)}, etf.Ref(get[etf.Alias](a, "alias", "small"))
	const n = 3000
	for i := range n {
		m := []control.Message{{Op: control.AliasSend, From: from, Ref: alias}, {Op: control.RegSend, From: from, To: control.Who{Name: "small"}},
			{Op: control.Send, From: from, To: control.Who{Pid: pid}}}[i%3]
		payload, err := term.Encode(i)
		require.NoError(t, err)
		require.NoError(t, p.frame(m, payload...))
	}
	for i, text := range waitLog(t, a, "small", n) {
		require.Equal(t, strconv.Itoa(i), text)
	}
}

// This includes names from RegisterName, which ergo itself cannot monitor.
func TestMonitorWorksByPidAndName(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{})
	a.do(nil, "watch", "agent", get[etf.Pid](b, "spawn", "x", "worker", 0))
	b.do(nil, "register", "x", "registered")
	for _, name := range []string{"worker", "registered", "nobody"} {
		a.do(nil, "watchname", "agent", b.name, name)
	}
	require.Equal(t, []string{"DOWN nobody noproc"}, waitLog(t, a, "agent", 1))
	b.do(nil, "end", "x", "strange")
	require.ElementsMatch(t, []string{"DOWN pid strange", "DOWN worker strange", "DOWN registered strange"}, waitLog(t, a, "agent", 4)[1:])
	requireClean(t, b)
	a.do(nil, "watch", "agent", get[etf.Pid](b, "spawn", "y", "", 0))
	b.Kill()
	require.Equal(t, "DOWN pid noconnection", waitLog(t, a, "agent", 5)[4])
	requireClean(t, a)
}

func TestLinksPropagateExitsUntilUnlinked(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{})
	a.do(nil, "trap", "agent")
	var pids [4]etf.Pid
	for i := range pids {
		b.do(&pids[i], "spawn", fmt.Sprint(i), "", 0)
		a.do(nil, "link", "agent", pids[i])
	}
	a.do(nil, "unlink", "agent", pids[0])
	a.settle(b)
	b.do(nil, "end", "0", "unseen")
	b.do(nil, "end", "1", "seen")
	require.Equal(t, []string{"EXIT seen"}, waitLog(t, a, "agent", 1))
	b.Kill()
	require.Equal(t, []string{"EXIT seen", "EXIT noconnection", "EXIT noconnection"}, waitLog(t, a, "agent", 3))
	requireClean(t, a)
}

// settle returns when another node has received everything that this one has sent it.
func (c *child) settle(other *child) {
	c.t.Helper()
	c.do(nil, "call", other.name, "settled")
}

// waitLog waits until a process has received n messages and returns them.
func waitLog(t testing.TB, c *child, key string, n int) (log []string) {
	t.Helper()
	expect.Eventually(t, fmt.Sprintf("%d messages at %s", n, c.name), func() bool {
		c.do(&log, "log", key)
		return len(log) >= n
	})
	return log
}

// requireClean waits until ergo's tables have no monitors or links.
func requireClean(t testing.TB, c *child) {
	t.Helper()
	expect.Eventually(t, "core's tables to be empty", func() bool { return get[int](c, "core") == 0 })
}

// The peer announces neither SEND_SENDER nor EXIT_PAYLOAD.
func TestOlderPeerGetsLegacyOperations(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	p := knock(t, a, "old@127.0.0.1")
	p.self.Flags &^= shake.SendSender | shake.ExitPayload
	_, err := p.hello()
	require.NoError(t, err)
	require.NoError(t, p.prove())
	a.do(nil, "wait", p.self.Name)
	pid := get[etf.Pid](a, "spawn", "w", "worker", 0)
	p.signal(control.Link, 30, pid, 0)
	p.signal(control.Monitor, 30, pid, 1)
	require.Equal(t, etf.Atom("here"), p.ask(etf.Atom("here")))
	a.do(nil, "end", "w", "kill")
	seen := map[uint64]string{}
	for range 2 {
		m, tuple, _, err := p.next()
		require.NoError(t, err)
		r := ext.Reader{B: tuple}
		r.Tuple()
		seen[r.Uint()] = m.Reason
	}
	require.Equal(t, map[uint64]string{3: "killed", 21: "killed"}, seen)
}

// laterTerms are encodings that this package cannot decode: {badmatch, #m:point{x = 1}} with a
// native record of OTP 29, and a tag that no OTP version has.
var laterTerms = map[string]string{
	"native record": "h\x02w\x08badmatchC\x00\x00\x00\x01\x01w\x01mw\x05pointw\x01xa\x01",
	"unknown tag":   "h\x02a\x01\x01and so on",
}

// The peer sends them in signals, messages and calls, none of which may be lost silently.
func TestNewerTermTypesKeepConnectionUp(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	a.do(nil, "trap", "agent")
	n := 0
	for name, later := range laterTerms {
		t.Run(name, func(t *testing.T) {
			p := linked(t, a, "later@127.0.0.1")
			wish := func(what etf.Atom) etf.Pid {
				return p.ask(etf.Tuple{etf.Atom("wish"), what, etf.List{p.pid(40)}}).(etf.Pid)
			}
			wish("link")
			agent := wish("watch")
			send := func(number int, rest ...etf.Term) {
				tuple, err := term.Encode(append(etf.Tuple{number}, rest...))
				require.NoError(t, err)
				require.NoError(t, p.raw(append(append([]byte{112}, tuple...), "\x83"+later...)))
			}
			p.ask(etf.Atom("both have arrived"))
			send(28, p.pid(40), agent, p.monitors[len(p.monitors)-1])
			send(24, p.pid(40), agent)
			send(22, p.pid(40), agent)
			n += 3
			require.Equal(t, []string{"DOWN pid ...", "EXIT ...", "bad term"}, waitLog(t, a, "agent", n)[n-3:])

			// The agent echoes a term that is not portable, so the caller receives a DOWN instead
			// of a reply.
			require.NoError(t, p.frame(p.monitorOfAgent(78)))
			call, err := term.Encode(etf.Tuple{etf.Atom("$gen_call"),
				etf.Tuple{p.pid(5), etf.ListImproper{etf.Atom("alias"), p.ref(78)}}, 0})
			require.NoError(t, err)
			require.NoError(t, toAgent(append(call[:len(call)-2], later...)...)(p))
			m, _, reason, err := p.next()
			require.NoError(t, err)
			require.Equal(t, control.MonitorExit, m.Op)
			require.Equal(t, p.ref(78), m.Ref)
			require.Contains(t, ext.Reason(reason[1:]), "OTP versions")
			require.Equal(t, etf.Atom("still here"), p.ask(etf.Atom("still here")))
			p.conn.Close()
		})
	}
}
