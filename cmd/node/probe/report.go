package probe

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/remote"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// storeGrace is how much later than Erlang's own server the store may answer. After that
// the node counts as one without a store.
const storeGrace = time.Second

// diskPoll is the delay between requests to a node that is probing its disk.
const diskPollInterval = 20 * time.Millisecond

// ask requests the status of a connected node, and again until its disk is known to work or to be stalled.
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

// askOnce asks a connected node for its status. It also asks Erlang's server for remote calls
// for the release; nodes of the store refuse that.
func (p *prober) fetchReportOnce(ctx context.Context, n *doctor.Node) {
	ctx, cancel := context.WithTimeout(ctx, p.o.Patience)
	defer cancel()
	store := p.call(ctx, n.Name, store.ClusterName, etf.Atom("report"))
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
			n.OTP, _ = a.Term.(string) // else it is a node that takes no remote calls
			n.Reach, grace, release = doctor.NoStore, time.After(storeGrace), nil
		case <-grace:
			return
		case <-ctx.Done():
			return
		}
	}
}

// call calls a gen_server of a node. If there is no answer, nothing comes from the
// channel.
func (p *prober) call(ctx context.Context, node, server string, request etf.Term) <-chan remote.Answer {
	c := make(chan remote.Answer, 1)
	go func() {
		if a, err := p.Call(ctx, node, server, request); err == nil {
			c <- a
		}
	}()
	return c
}
