package hosting

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// infoTimeout bounds the reads that decide whether a host has an info key.
const infoTimeout = 2 * time.Second

// watchMembers keeps h.members up to date, also across restarts of the bucket.
func (h *Host) watchMembers() {
	for h.alive.Err() == nil {
		_ = h.followMembers() // it fails while the bucket is down, which also ends the mandate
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
	w := memberWatch{host: h, bucket: b}
	w.reset()
	for {
		e, err := events.Next(h.alive)
		if err != nil {
			return err
		}
		w.apply(e)
		if w.complete {
			h.isIndexComplete.Store(w.index == entitykey.Complete)
			h.hasIndexState.Store(w.index != "")
			h.publish(slices.Collect(maps.Values(w.members)))
		}
	}
}

// memberWatch has the host keys, the info keys and the index state that a watch has reported.
type memberWatch struct {
	host     *Host
	bucket   *bucket.Bucket
	members  map[etf.Pid]member
	infos    map[etf.Pid]*entitykey.Info
	index    etf.Atom
	complete bool
}

func (w *memberWatch) reset() {
	w.members, w.infos = make(map[etf.Pid]member), make(map[etf.Pid]*entitykey.Info)
	w.index, w.complete = "", false
}

func (w *memberWatch) apply(e watch.Event) {
	switch {
	case e.Kind == watch.Current:
		w.complete = true
		w.checkOwnInfo()
	case e.Kind == watch.Missed && e.Key == "":
		w.reset()
	case e.Kind == watch.Chosen, e.Kind == watch.Erased:
		key := bucket.TermOf(e.Key)
		if host, ok := entitykey.ParseHostKey(key); ok {
			w.onHostKey(host.Pid, e)
		} else if host, ok := entitykey.ParseInfoKey(key); ok {
			w.onInfoKey(host.Pid, e)
		} else if entitykey.IsIndexKey(key) {
			w.onIndexKey(e)
		}
	}
}

func (w *memberWatch) onHostKey(pid etf.Pid, e watch.Event) {
	m, exists := w.members[pid]
	if !exists && e.Kind == watch.Chosen {
		m.info, exists = w.infoOf(pid)
	}
	if !exists || e.Kind == watch.Erased {
		delete(w.members, pid)
		return
	}
	m.owner = owner{Pid: pid, Token: e.Entry.Since().Counter}
	m.serving = entitykey.HostState(term.Raw(e.Entry.Value)) == entitykey.Serving
	w.members[pid] = m
}

// infoOf returns the info of a new member, or nil, and reports whether its host key may still
// exist. The events of two keys have no order, so only reads show that a host has no info.
func (w *memberWatch) infoOf(pid etf.Pid) (_ *entitykey.Info, exists bool) {
	h := w.host
	if info := w.infos[pid]; info != nil || h.child == nil { // routing needs no info
		return info, true
	}
	ctx, cancel := context.WithTimeout(h.alive, infoTimeout)
	defer cancel()
	if a, err := bucket.Read(ctx, w.bucket, bucket.Query{Key: entitykey.InfoKey(h.kind, pid)}); err == nil {
		return parseInfo(term.Raw(a.Value)), true
	}
	_, err := bucket.Read(ctx, w.bucket, bucket.Query{Key: h.keyOf(pid)})
	return nil, !errors.Is(err, status.ErrNotFound)
}

// onInfoKey leaves a member its info after the erasure, which may precede that of the host key.
func (w *memberWatch) onInfoKey(pid etf.Pid, e watch.Event) {
	if e.Kind == watch.Erased {
		delete(w.infos, pid)
		w.checkOwnInfo()
		return
	}
	w.infos[pid] = parseInfo(term.Raw(e.Entry.Value))
	if m, ok := w.members[pid]; ok {
		m.info = w.infos[pid]
		w.members[pid] = m
	}
}

func (w *memberWatch) checkOwnInfo() {
	if w.infos[w.host.self] == nil {
		w.host.infoErased.send()
	}
}

func parseInfo(value term.Raw) *entitykey.Info {
	info := new(entitykey.Info)
	if term.DecodeInto(value, info) != nil {
		return nil
	}
	return info
}

func (w *memberWatch) onIndexKey(e watch.Event) {
	w.index = entitykey.Stale
	if e.Kind == watch.Chosen {
		w.index = atom(term.Raw(e.Entry.Value))
	}
	if w.index != entitykey.Stale {
		w.host.freed.send()
	}
}

// publish replaces h.members, and signals what the change requires.
func (h *Host) publish(now members) {
	before := h.members.Swap(&now)
	h.published.send()
	h.indexChanged.send()
	for _, m := range *before {
		if now.has(m.owner) {
			continue
		}
		h.freed.send()
		h.hostsChanged.send()
		h.repeatKeyedCallsTo(m.Pid)
		if m.isOld() {
			h.suspectOldHosts()
		}
	}
	for _, m := range now {
		if before.has(m.owner) {
			continue
		}
		if m.Pid == h.self {
			h.freed.send()
			h.hostsChanged.send()
		} else {
			h.placed.send()
		}
		if m.isOld() {
			h.suspectOldHosts()
		} else if !before.canRun(m.info.Version) { // remembered entities may have waited for it
			h.freed.send()
			h.hostsChanged.send()
		}
	}
}
