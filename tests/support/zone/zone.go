// Package zone is a DNS server for tests.
package zone

import (
	"net"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// Zone is a DNS server whose records a test changes.
type Zone struct {
	Address string
	mu      sync.Mutex
	records []dns.RR
	queries int
}

// Start serves the records at a UDP address in the network namespace of on, until the test
// finishes.
func Start(t testing.TB, on spawn.Starter, address string, records ...string) *Zone {
	t.Helper()
	socket, err := spawn.On(on, func() (net.PacketConn, error) { return net.ListenPacket("udp", address) })
	require.NoError(t, err)
	t.Cleanup(func() { _ = socket.Close() })
	z := &Zone{Address: socket.LocalAddr().String()}
	z.Set(t, records...)
	server := &dns.Server{PacketConn: socket, Handler: z}
	go func() { _ = server.ActivateAndServe() }()
	return z
}

// Set replaces all records. Each is in zone file syntax, such as "kv.test. 0 A 10.0.0.1".
func (z *Zone) Set(t testing.TB, records ...string) {
	t.Helper()
	z.mu.Lock()
	defer z.mu.Unlock()
	z.records = nil
	for _, text := range records {
		r, err := dns.NewRR(text)
		require.NoError(t, err)
		z.records = append(z.records, r)
	}
}

// Queries returns the number of queries received.
func (z *Zone) Queries() int {
	z.mu.Lock()
	defer z.mu.Unlock()
	return z.queries
}

// ServeDNS implements dns.Handler.
func (z *Zone) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.queries++
	m := new(dns.Msg).SetReply(q)
	m.Rcode = dns.RcodeNameError
	for _, r := range z.records {
		if h := r.Header(); h.Name == q.Question[0].Name {
			m.Rcode = dns.RcodeSuccess
			if h.Rrtype == q.Question[0].Qtype {
				m.Answer = append(m.Answer, r)
			}
		}
	}
	_ = w.WriteMsg(m)
}
