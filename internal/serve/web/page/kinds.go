package page

import (
	"slices"
	"strconv"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

const (
	// maxKinds is the number of kinds of entities that the page lists.
	maxKinds = 20
	// maxKindHosts is the number of hosts that it names for each kind.
	maxKindHosts = 12
	// longCallback is the age from which it shows a callback. Hosts log one at the same age.
	longCallback = 5 * time.Second
)

// kind is a kind of entities with its hosts, and the sums of their activity.
type kind struct {
	Name  string `json:"name"`
	Hosts []host `json:"hosts"`
	// More is the number of hosts that are not listed.
	More    int `json:"more"`
	Running sum `json:"running"`
	// Requests and Failed are rates per second. They count calls, casts, messages and alarms.
	Requests sum `json:"requests"`
	Failed   sum `json:"failed"`
	// Failures counts from the start of each host, and RecentFailures within failureRetention.
	Failures       uint64 `json:"failures"`
	RecentFailures uint64 `json:"recentFailures"`
	Stranded       int64  `json:"stranded"`
	// Oldest is the oldest running callback, if it is long.
	Oldest   *callback `json:"oldest"`
	Alarms   work      `json:"alarms"`
	Messages work      `json:"messages"`
}

// sum is a total over the hosts of a kind.
type sum struct {
	Value float64 `json:"value"`
	// Partial reports that the value of some host is unknown.
	Partial bool `json:"partial"`
}

type host struct {
	Node     string `json:"node"`
	Draining bool   `json:"draining"`
	// Unknown reports that the host has not reported its activity.
	Unknown bool `json:"unknown"`
}

type callback struct {
	// ID is quoted, because it may have any bytes. It is part of a key, so it is only for viewers
	// that may read all keys.
	ID     string `json:"id"`
	Method string `json:"method"`
	Node   string `json:"node"`
	AgeMs  int64  `json:"ageMs"`
}

// addKinds adds the kinds of a report, the doctor's findings about them, and those that only their
// activity shows. Kinds with a problem come first, so that maxKinds does not hide them.
func (v *view) addKinds(r *status.Report, a activity, stuck []doctor.WorkFinding) {
	var unwell, others []kind
	v.MoreHosts, v.PartialActivity = r.MoreEntityHosts, r.MoreEntityHosts > 0
	for _, k := range allKinds(r, a) {
		v.PartialActivity = v.PartialActivity || k.Failed.Partial
		if k.hasProblem() {
			unwell = append(unwell, k)
		} else {
			others = append(others, k)
		}
	}
	v.Findings = withKindFindings(v.Findings, stuck, unwell)
	v.Kinds = []kind{}
	for _, k := range slices.Concat(unwell, others) {
		if len(v.Kinds) < maxKinds {
			v.Kinds = append(v.Kinds, k)
		} else {
			v.MoreHosts += len(k.Hosts) + k.More
		}
	}
}

// allKinds returns the kinds that have hosts, or entities or messages that wait for one.
func allKinds(r *status.Report, a activity) (kinds []kind) {
	for _, u := range r.Unhosted {
		kinds = append(kinds, kind{Name: printable(u.Name), Hosts: []host{}, Stranded: u.Value})
	}
	kinds = append(kinds, kindsOf(r.EntityHosts, a)...)
	named := func(name string) *kind {
		i := slices.IndexFunc(kinds, func(k kind) bool { return k.isNamed(printable(name)) })
		if i < 0 {
			i, kinds = len(kinds), append(kinds, kind{Name: printable(name), Hosts: []host{}})
		}
		return &kinds[i]
	}
	for _, b := range r.Backlogs {
		named(b.Kind).Messages = workOf(b)
	}
	for _, b := range r.Alarms {
		named(b.Kind).Alarms = workOf(b)
	}
	return kinds
}

// isNamed reports whether a name from a census, which quotes one that needs escapes, is the kind's.
func (k kind) isNamed(name string) bool {
	unquoted, err := strconv.Unquote(name)
	return k.Name == name || err == nil && name[0] == '"' && k.Name == printable(unquoted)
}

// kindsOf groups hosts that are sorted by kind and node.
func kindsOf(hosts []status.EntityHost, a activity) (kinds []kind) {
	for i, h := range hosts {
		isFirst := i == 0 || h.Kind != hosts[i-1].Kind
		if isFirst {
			kinds = append(kinds, kind{Name: printable(h.Kind), RecentFailures: a.recentFailures[h.Kind]})
		}
		k, node, samples := &kinds[len(kinds)-1], status.OneLine(h.Node), a.samples[hostID{h.Kind, h.Node}]
		if len(k.Hosts) < maxKindHosts {
			k.Hosts = append(k.Hosts, host{Node: node, Draining: h.State == string(entitykey.Draining), Unknown: len(samples) == 0})
		} else {
			k.More++
		}
		if isFirst || h.Node != hosts[i-1].Node { // a restarted host can overlap its predecessor
			k.addLatest(node, samples)
			k.addRates(samples)
		}
	}
	return kinds
}

// addLatest adds the latest sample of a host.
func (k *kind) addLatest(node string, samples []activitySample) {
	if len(samples) == 0 {
		k.Running.Partial = true
		return
	}
	s := samples[len(samples)-1]
	k.Running.Value += float64(s.Running)
	k.Failures += s.Failures
	k.Stranded += s.Stranded
	if s.OldestMs >= longCallback.Milliseconds() && (k.Oldest == nil || s.OldestMs > k.Oldest.AgeMs) {
		id := printable(strconv.Quote(string(s.OldestID)))
		k.Oldest = &callback{ID: id, Method: printable(string(s.OldestMethod)), Node: node, AgeMs: s.OldestMs}
	}
}

// addRates adds the rates of a host, which take two samples.
func (k *kind) addRates(samples []activitySample) {
	if len(samples) < 2 {
		k.Requests.Partial, k.Failed.Partial = true, true
		return
	}
	first, last := samples[0], samples[len(samples)-1]
	seconds := max(last.at.Sub(first.at), minRatePeriod).Seconds()
	k.Requests.Value += float64(last.Requests-first.Requests) / seconds
	k.Failed.Value += float64(last.Failures-first.Failures) / seconds
}

// printable returns a user's text as one bounded line.
func printable(text string) string {
	short, _ := report.Truncate(status.OneLine(text))
	return short
}
