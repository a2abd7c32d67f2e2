package probe

import (
	"context"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// storeGrace is how long to wait for the store's reply after the RPC server has replied. After
// that, the node is classified as running no store.
const storeGrace = time.Second

// diskPollInterval is the delay between requests to a node that is probing its disk.
const diskPollInterval = 20 * time.Millisecond

// censusPollInterval is the delay between requests to a member that is counting its keys.
const censusPollInterval = 50 * time.Millisecond

// awaitCensuses waits for the censuses that the first requests have started.
func (p *prober) awaitCensuses(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.o.Patience)
	defer cancel()
	var all sync.WaitGroup
	for _, n := range p.nodes {
		if n.Report != nil {
			all.Go(func() { p.awaitCensus(ctx, n) })
		}
	}
	all.Wait()
}

// awaitCensus updates the report of a node until it has a recent census. After a request without a
// reply, the node keeps its previous report.
func (p *prober) awaitCensus(ctx context.Context, n *doctor.Node) {
	for doctor.AwaitsCensus(n.Report, time.Since(p.began)) && sleep.For(ctx, censusPollInterval) {
		next := *n
		next.Report = nil
		p.fetchReport(ctx, &next)
		if next.Report == nil {
			return
		}
		*n = next
	}
}

// fetchReport requests the report of a connected node, and repeats until its disk is known to work
// or to be stalled.
func (p *prober) fetchReport(ctx context.Context, n *doctor.Node) {
	p.fetchReportOnce(ctx, n)
	deadline := time.Now().Add(2 * status.DiskStallTimeout)
	for n.Report != nil && n.Report.DiskWait > 0 && !n.Report.DiskStalled && time.Now().Before(deadline) {
		select {
		case <-time.After(diskPollInterval):
		case <-ctx.Done():
			return
		}
		n.Report = nil
		p.fetchReportOnce(ctx, n)
	}
}

// fetchReportOnce requests the report of a connected node. To recognize Erlang nodes, it also
// requests the OTP version from the RPC server rex; store nodes reject that call.
func (p *prober) fetchReportOnce(ctx context.Context, n *doctor.Node) {
	ctx, cancel := context.WithTimeout(ctx, p.o.Patience)
	defer cancel()
	report := request.ReportCall()
	store := p.call(ctx, n.Name, report.Server(""), report.Term())
	release := p.call(ctx, n.Name, "rex", etf.Tuple{etf.Atom("call"), etf.Atom("erlang"), etf.Atom("system_info"),
		etf.List{etf.Atom("otp_release")}, etf.Atom("user")})
	n.Reach = doctor.Mute
	var grace <-chan time.Time
	for {
		select {
		case a := <-store:
			n.Take(a)
			return
		case a := <-release:
			n.OTP, _ = a.Term.(string) // not a string if the node rejects RPC
			n.Reach, grace, release = doctor.NoStore, time.After(storeGrace), nil
		case <-grace:
			return
		case <-ctx.Done():
			return
		}
	}
}

// call starts a gen_server call and returns a channel for the reply. If the call fails, nothing is
// sent on the channel.
func (p *prober) call(ctx context.Context, node, server string, message etf.Term) <-chan ergoext.Reply {
	c := make(chan ergoext.Reply, 1)
	go func() {
		if a, err := p.Call(ctx, node, server, message); err == nil {
			c <- a
		}
	}()
	return c
}
