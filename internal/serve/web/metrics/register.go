package metrics

import (
	"cmp"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// Register adds a store's metrics to a registry. They replace those of an earlier store with the
// same labels, because a program may restart its node. It returns the names of the metrics that
// the registry has rejected, and the first of its errors. The other metrics work.
func Register(r prometheus.Registerer, s Source) (rejected []string, err error) {
	all := newCollector(s)
	if register(r, all, &s) == nil {
		return nil, nil
	}
	// A registry rejects a collector as a whole, so each metric needs its own.
	var first *part
	accepted := make(map[string]bool)
	for d := range stream(all.Describe) {
		p := &part{desc: d, whole: all}
		if failure := register(r, p, &s); failure != nil {
			rejected, err = append(rejected, nameOf(d)), cmp.Or(err, failure)
			continue
		}
		first, accepted[d.String()] = cmp.Or(first, p), true
	}
	if first != nil {
		first.collects.Store(&accepted)
	}
	return rejected, err
}

// register adds c to r, or else makes the same collector of an earlier store read from s.
func register(r prometheus.Registerer, c prometheus.Collector, s *Source) error {
	err := r.Register(c)
	already, _ := errors.AsType[prometheus.AlreadyRegisteredError](err)
	switch earlier := already.ExistingCollector.(type) {
	case *collector:
		earlier.source.Store(s)
	case *part:
		earlier.whole.source.Store(s)
	default:
		return err
	}
	return nil
}

// A part describes one metric of a collector. The first part that a registry has accepted collects
// for all of them, so that a scrape reads the store once.
type part struct {
	desc  *prometheus.Desc
	whole *collector
	// collects has the texts of the accepted descriptions. It is nil in the other parts.
	collects atomic.Pointer[map[string]bool]
}

// Describe implements prometheus.Collector.
func (p *part) Describe(ch chan<- *prometheus.Desc) { ch <- p.desc }

// Collect implements prometheus.Collector.
func (p *part) Collect(ch chan<- prometheus.Metric) {
	accepted := p.collects.Load()
	if accepted == nil {
		return
	}
	for m := range stream(p.whole.Collect) {
		if (*accepted)[m.Desc().String()] {
			ch <- m
		}
	}
}

// stream returns what emit sends. The caller must receive all of it.
func stream[T any](emit func(chan<- T)) <-chan T {
	ch := make(chan T)
	go func() {
		defer close(ch)
		emit(ch)
	}()
	return ch
}

// nameOf returns the name of a metric, which a description reveals only in its text.
func nameOf(d *prometheus.Desc) string {
	_, rest, _ := strings.Cut(d.String(), `"`)
	name, _, _ := strings.Cut(rest, `"`)
	return name
}
