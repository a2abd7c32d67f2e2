package page

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxActivityPolls caps the requests per pollInterval: with more hosts, each is polled less
	// often.
	maxActivityPolls = 100
	// failureRetention is how long the failures of a kind count as recent.
	failureRetention = 5 * time.Minute
)

// hostID identifies the host of a kind on a node.
type hostID struct{ kind, node string }

// activityPoller polls the hosts of entities for their activity. No method waits for a host.
type activityPoller struct {
	request func(hostID) (status.KindActivity, error)

	mu    sync.Mutex
	hosts map[hostID]*polledHost
	// failures has the recent increases of the hosts' counters, which outlast their hosts.
	failures []failureCount
}

type polledHost struct {
	inFlight bool
	sentAt   time.Time
	// hasReplied reports that the latest finished request has succeeded.
	hasReplied bool
	// samples are consecutive replies that cover rateWindow, oldest first.
	samples []activitySample
}

type activitySample struct {
	at time.Time
	status.KindActivity
}

// failureCount is a number of failures that happened after since.
type failureCount struct {
	kind  string
	since time.Time
	count uint64
}

// activity is the current state of an activityPoller.
type activity struct {
	// samples has those of each host whose activity is known.
	samples map[hostID][]activitySample
	// recentFailures has the failures within failureRetention, by kind.
	recentFailures map[string]uint64
}

// pollDue starts a request to each host that is due for one, and forgets the unlisted hosts.
func (p *activityPoller) pollDue(listed []status.EntityHost, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	previous := p.hosts
	p.hosts = make(map[hostID]*polledHost, len(listed))
	for _, h := range listed {
		id := hostID{h.Kind, h.Node}
		p.hosts[id] = previous[id]
		if p.hosts[id] == nil {
			p.hosts[id] = new(polledHost)
		}
	}
	due := slices.DeleteFunc(slices.Collect(maps.Keys(p.hosts)), func(id hostID) bool {
		return p.hosts[id].inFlight || now.Sub(p.hosts[id].sentAt) < p.interval()
	})
	slices.SortFunc(due, func(a, b hostID) int { return p.hosts[a].sentAt.Compare(p.hosts[b].sentAt) })
	for _, id := range due[:min(len(due), maxActivityPolls)] {
		h := p.hosts[id]
		h.inFlight, h.sentAt = true, now
		go p.poll(id, h)
	}
}

// interval returns the minimum time between two requests to a host.
func (p *activityPoller) interval() time.Duration {
	return intervalFor(len(p.hosts), maxActivityPolls)
}

// maxSampleAge returns how long a reply describes its host.
func (p *activityPoller) maxSampleAge() time.Duration { return p.interval() + replyTimeout }

func (p *activityPoller) poll(id hostID, h *polledHost) {
	reply, err := p.request(id)
	p.mu.Lock()
	defer p.mu.Unlock()
	h.inFlight, h.hasReplied = false, err == nil
	if err == nil {
		p.addSample(id.kind, h, activitySample{time.Now(), reply})
	}
}

// addSample records a reply, and the failures since the previous one. No rate spans a restart of
// the host or a gap in polling.
func (p *activityPoller) addSample(kind string, h *polledHost, s activitySample) {
	if len(h.samples) > 0 {
		last := h.samples[len(h.samples)-1]
		hasRestarted := s.Requests < last.Requests || s.Failures < last.Failures
		if hasRestarted {
			last.Failures = 0
		}
		if s.Failures > last.Failures {
			p.failures = append(p.failures, failureCount{kind, last.at, s.Failures - last.Failures})
		}
		if hasRestarted || s.at.Sub(last.at) > p.maxSampleAge() {
			h.samples = nil
		}
	}
	h.samples = append(h.samples, s)
	for len(h.samples) > 2 && s.at.Sub(h.samples[1].at) >= rateWindow {
		h.samples = h.samples[1:]
	}
}

// current returns the activity that is known at now, and expires old failures.
func (p *activityPoller) current(now time.Time) activity {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := activity{samples: make(map[hostID][]activitySample), recentFailures: make(map[string]uint64)}
	for id, h := range p.hosts {
		if h.hasReplied && now.Sub(h.samples[len(h.samples)-1].at) <= p.maxSampleAge() {
			a.samples[id] = slices.Clone(h.samples)
		}
	}
	p.failures = slices.DeleteFunc(p.failures, func(f failureCount) bool { return now.Sub(f.since) > failureRetention })
	for _, f := range p.failures {
		a.recentFailures[f.kind] += f.count
	}
	return a
}

var (
	errNotConnected = errors.New("the host's node is not connected")
	errNoActivity   = errors.New("the host does not report its activity")
)

// requestActivity calls a host. It opens no connection, so a node that was deliberately
// disconnected stays disconnected.
func requestActivity(d *driver.Driver, id hostID) (a status.KindActivity, _ error) {
	if d.Creation(id.node) == 0 {
		return a, errNotConnected
	}
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	reply, err := d.Ask(ctx, id.node, id.kind, entitykey.ActivityRequest)
	if err != nil {
		return a, err
	}
	return parseActivity(reply.Term)
}

// parseActivity decodes the reply {ok, Map}.
func parseActivity(reply etf.Term) (a status.KindActivity, _ error) {
	pair, _ := reply.(etf.Tuple)
	if len(pair) != 2 || pair[0] != etf.Atom("ok") {
		return a, errNoActivity
	}
	raw, err := term.Encode(pair[1])
	if err == nil {
		err = term.DecodeInto(raw, &a)
	}
	return a, err
}
