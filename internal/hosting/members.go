package hosting

import (
	"bytes"
	"crypto/md5"
	"maps"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/sleep"
	"github.com/paxoskv/paxoskv/term"
)

// keyOf returns the host key of a process.
func (h *Host) keyOf(pid etf.Pid) etf.Term {
	if h.singleton {
		return h.kind
	}
	return entitykey.HostKey(h.kind, pid)
}

// member is a host key.
type member struct {
	owner
	serving bool
}

// members are the host keys of a kind. They may be outdated: placement depends on them, but safety does not.
type members []member

// place returns the host on which an entity belongs, by rendezvous hashing, or zero if no host is serving.
func (ms *members) place(id string) etf.Pid {
	var best owner
	var highest [md5.Size]byte
	var buffer [128]byte
	for _, m := range *ms {
		if !m.serving {
			continue
		}
		input := append(buffer[:0], m.Pid.Node...)
		input = append(input, 0)
		score := md5.Sum(append(input, id...))
		if order := bytes.Compare(score[:], highest[:]); order > 0 || order == 0 && m.Token > best.Token {
			best, highest = m.owner, score
		}
	}
	return best.Pid
}

func (ms *members) has(o owner) bool {
	return slices.ContainsFunc(*ms, func(m member) bool { return m.owner == o })
}

// Nodes returns the sorted names of the nodes whose hosts are serving.
func (h *Host) Nodes() (names []string) {
	for _, m := range *h.members.Load() {
		if m.serving {
			names = append(names, string(m.Pid.Node))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// watchMembers keeps h.members up to date, also across restarts of the bucket.
func (h *Host) watchMembers() {
	for h.alive.Err() == nil {
		_ = h.followMembers() // it fails while the bucket is down, which also ends the tenure
		sleep.Jittered(h.alive, lifecycle.MinDelay)
	}
}

// followMembers applies the events of one watch. It publishes only complete sets of keys.
func (h *Host) followMembers() error {
	b, err := h.awaitBucket(h.alive)
	if err != nil {
		return err
	}
	events, err := bucket.SubscribePrefix(b, entitykey.HostsOf(h.kind))
	if err != nil {
		return err
	}
	defer events.Close()
	events.OutlastRequests()
	keys, complete := make(map[etf.Pid]member), false
	for {
		e, err := events.Next(h.alive)
		if err != nil {
			return err
		}
		host, isHostKey := entitykey.ParseHostKey(bucket.TermOf(e.Key))
		switch {
		case e.Kind == watch.Current:
			complete = true
		case e.Kind == watch.Missed && e.Key == "":
			clear(keys)
			complete = false
		case e.Kind == watch.Chosen && isHostKey:
			serving := entitykey.HostState(term.Raw(e.Entry.Value)) == entitykey.Serving
			keys[host.Pid] = member{owner{Pid: host.Pid, Token: e.Entry.Since().Counter}, serving}
		case e.Kind == watch.Erased && isHostKey:
			delete(keys, host.Pid)
		}
		if complete {
			h.publish(slices.Collect(maps.Values(keys)))
		}
	}
}

// publish replaces h.members, and signals what the change requires.
func (h *Host) publish(now members) {
	before := h.members.Swap(&now)
	h.published.send()
	for _, m := range *before {
		if !now.has(m.owner) {
			h.freed.send()
		}
	}
	for _, m := range now {
		switch {
		case before.has(m.owner):
		case m.Pid == h.self:
			h.freed.send()
		default:
			h.placed.send()
		}
	}
}
