package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/paxoskv/paxoskv"
)

// listed is the operation that reads the instances of one service, in a store that holds many
// services.
const listed = "listing by prefix"

const (
	// instances is the number of keys with each prefix.
	instances = 10
	// address is the value of each of them.
	address = "10.20.30.40:5060"
)

var (
	oneListing   = scenario{listed, 1, atLeader, here}
	manyListings = scenario{listed, 64, atLeader, here}
)

func servicePrefix(service int) string { return fmt.Sprintf("service/%d/", service) }

func instanceKey(i int) string { return fmt.Sprint(servicePrefix(i/instances), i%instances) }

// A listingNode is a node of a store that can list keys by prefix.
type listingNode interface {
	// PutInstances puts that many keys of instanceKey, which can be deleted.
	PutInstances(ctx context.Context, keys int) error
	// List is a linearizable read of the keys with a prefix. It returns their values.
	List(ctx context.Context, prefix string) ([]string, error)
}

// prepareListings fills the store unless it is full, and lists once, so that a store that builds
// its index on demand has it.
func (c *cluster) prepareListings(keys int) error {
	if c.hasInstances {
		return nil
	}
	c.hasInstances = true
	leader, err := c.leader()
	if err == nil {
		_, err = c.ask(leader, order{Instances: keys}, 2*patience)
	}
	if err == nil {
		_, err = c.ask(leader, order{Load: &load{Operation: listed, Clients: 1, Keys: keys}}, patience)
	}
	return err
}

// listStep returns the step of client c, which lists another service each time.
func (l load) listStep(ctx context.Context, n listingNode, c int) step {
	const stride = 7919 // a prime, so that successive listings are far apart
	return func(i int, times histogram) error {
		prefix := servicePrefix((i*l.Clients + c) * stride % (l.Keys / instances))
		began := time.Now()
		values, err := n.List(ctx, prefix)
		times.add(time.Since(began), 1)
		if err == nil && (len(values) != instances || values[0] != address) {
			err = fmt.Errorf("the listing of %s returned %q instead of %d addresses", prefix, values, instances)
		}
		return err
	}
}

// PutInstances puts mutable keys, because a node could read permanent ones from its own memory.
func (n *paxosNode) PutInstances(ctx context.Context, keys int) error {
	return fill(keys, func(i int) error {
		_, err := paxoskv.Put(ctx, instanceKey(i), address, paxoskv.Mutable())
		return err
	})
}

func (n *paxosNode) List(ctx context.Context, prefix string) (values []string, _ error) {
	for e, err := range paxoskv.Default().WithPrefix(prefix).Scan(ctx) {
		value, err := text(e, err)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, nil
}

func (n *etcdNode) PutInstances(ctx context.Context, keys int) error {
	return n.putAll(ctx, keys, instanceKey, address)
}

func (n *etcdNode) List(ctx context.Context, prefix string) (values []string, _ error) {
	found, err := n.client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	for _, kv := range found.Kvs {
		values = append(values, string(kv.Value))
	}
	return values, nil
}

func (n *raftNode) PutInstances(ctx context.Context, keys int) error {
	return fill(keys, func(i int) error {
		_, err := n.Put(ctx, instanceKey(i), address)
		return err
	})
}

func (n *raftNode) List(ctx context.Context, prefix string) (values []string, _ error) {
	lines, err := n.do(ctx, cmdList, prefix, "")
	for line := range strings.Lines(lines) {
		_, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		values = append(values, value)
	}
	return values, err
}
