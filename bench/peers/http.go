package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// The scenarios over HTTP compare PaxosKV's text interface with etcd's JSON gateway. Their clients
// run in this process, and connect to the leader, or to the first node of PaxosKV.

// overHTTP is the place of the clients in these scenarios.
const overHTTP = "HTTP"

// The operations over HTTP.
const (
	httpSet    = "set"
	httpCreate = "set of a new key"
	httpGet    = "linearizable get"
	httpLock   = "lock and unlock"
	httpDelete = "delete after a set"
	httpRenew  = "renewal of a session"
	httpTied   = "set of a new key in a session" // last, because its tied keys stay
)

var httpOperations = []string{httpSet, httpCreate, httpGet, httpLock, httpDelete, httpRenew, httpTied}

func httpScenario(operation string, clients int) scenario {
	return scenario{operation, clients, overHTTP, here}
}

func httpScenarios() (all []scenario) {
	for _, o := range httpOperations {
		all = append(all, httpScenario(o, 1), httpScenario(o, 64))
	}
	return all
}

// httpBudgets requires that no operation over HTTP has a lower rate than in etcd with the same
// durability.
func httpBudgets() (all []budget) {
	for _, s := range httpScenarios() {
		all = append(all, budget{fmt.Sprintf("%v, ops/s", s), s, rate, &s, 1, etcdName},
			budget{fmt.Sprintf("%v, on disk, ops/s", s), s, rate, &s, 1, etcdDisk})
	}
	return all
}

// callOverHTTP measures one scenario. The nodes run idleOrders meanwhile, so the CPU time is
// theirs, without that of the clients.
func (c *cluster) callOverHTTP(s scenario, leader int, idleOrders []order) (figures, error) {
	l := *idleOrders[leader].Load
	l.Clients, l.Profile = s.clients, ""
	ctx, cancel := context.WithTimeout(c.ctx, l.For+patience)
	defer cancel() // closes the connections
	steps := make([]step, l.Clients)
	for i := range steps {
		conn, err := dialHTTP(ctx, c.hosts[leader]+requestPort)
		if err == nil {
			steps[i], err = httpStep(c.store.httpAPI(conn), s.operation, fmt.Sprintf("%s/%d/", l.Name, i))
		}
		if err != nil {
			return figures{}, err
		}
	}
	var ofNodes []answer
	var observing errgroup.Group
	observing.Go(func() (err error) {
		ofNodes, err = c.order(idleOrders, l.For+patience)
		return err
	})
	m, err := l.runSteps(steps, observing.Wait)
	m.CPU, m.Allocations = add(ofNodes).CPU, 0
	return newFigures(m), err
}

// httpStep prepares a client whose keys have a prefix, and returns its step.
func httpStep(api httpAPI, operation, prefix string) (step, error) {
	key := func(i int) string { return prefix + strconv.Itoa(i) }
	value := func(i int) string { return fmt.Sprintf("%016d", i) }
	var call func(i int) error
	untimed := func(int) error { return nil } // precedes each call
	var session string
	var err error
	switch operation {
	case httpSet:
		err = api.Set(prefix, value(0))
		call = func(i int) error { return api.Set(prefix, value(i+1)) }
	case httpCreate:
		call = func(i int) error { return api.Set(key(i), value(i)) }
	case httpGet:
		want := value(0)
		err = api.Set(prefix, want)
		call = func(int) error {
			got, err := api.Get(prefix)
			if err == nil && got != want {
				return fmt.Errorf("the key %s has the value %q instead of %q", prefix, got, want)
			}
			return err
		}
	case httpLock:
		session, err = api.OpenSession(time.Hour)
		call = func(i int) error { return api.LockAndUnlock(session, key(i)) }
	case httpDelete:
		untimed = func(i int) error { return api.Set(key(i), value(i)) }
		call = func(i int) error { return api.Delete(key(i)) }
	case httpRenew:
		session, err = api.OpenSession(time.Hour)
		call = func(int) error { return api.Renew(session) }
	case httpTied:
		session, err = api.OpenSession(time.Hour)
		call = func(i int) error { return api.SetInSession(session, key(i), value(i)) }
	default:
		err = errors.New("unknown operation " + operation)
	}
	return func(i int, times histogram) error {
		if err := untimed(i); err != nil {
			return err
		}
		began := time.Now()
		err := call(i)
		times.add(time.Since(began), 1)
		return err
	}, err
}

const httpColumns = "| operation | clients | store | median, µs | p99, µs | ops/s | CPU of the nodes, µs |"

func (s summary) httpRow(b *strings.Builder, of scenario, c contender) {
	if len(s.results.of(c.name, of)) == 0 {
		return // not measured
	}
	fmt.Fprintf(b, "| %s | %d | %s |", of.operation, of.clients, c.name)
	for _, metric := range []int{p50, p99, rate, cpu} {
		fmt.Fprintf(b, " %s |", short(s.results.value(c.name, of, metric)))
	}
	b.WriteString("\n")
}

// HTTPMultiples returns the rows of a table that has PaxosKV's rates as multiples of etcd's, in
// memory and on disk.
func (s summary) HTTPMultiples() string {
	var b strings.Builder
	for _, operation := range httpOperations {
		fmt.Fprintf(&b, "| %s |", strings.ToUpper(operation[:1])+operation[1:])
		for _, pair := range [][2]string{{ours, etcdName}, {oursDisk, etcdDisk}} {
			for _, clients := range []int{1, 64} {
				of := httpScenario(operation, clients)
				fmt.Fprintf(&b, " %s |", formatSpread(s.results.multiples(pair[0], of, pair[1], of, rate), short))
			}
		}
		b.WriteString("\n")
	}
	return b.String()
}
