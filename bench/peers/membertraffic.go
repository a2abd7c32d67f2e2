package main

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"
)

const (
	// trafficKeys is the number of keys that the clients write and read.
	trafficKeys = 100
	// callInterval is how long a client waits after each call.
	callInterval = 10 * time.Millisecond
	// callTimeout is the time after which a call has failed.
	callTimeout = 5 * time.Second
	// sessionTTL is the TTL of the session that holds the lock.
	sessionTTL = 10 * time.Second
)

// A balancer distributes calls over the nodes that are ready.
type balancer struct {
	mu    sync.RWMutex // each call in flight holds it for reading
	nodes []int
}

func (b *balancer) add(node int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes = append(b.nodes, node)
}

// remove returns when the node has no call in flight.
func (b *balancer) remove(node int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes = without(b.nodes, node)
}

// route makes call number i of a client on the next node.
func (b *balancer) route(i int, call func(node int) error) error {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return call(b.nodes[i%len(b.nodes)])
}

// A trafficCall makes call number i of a client.
type trafficCall func(api httpAPI, i int) error

func trafficKey(i int) string { return fmt.Sprint("traffic/", i%trafficKeys) }

func writeCall(api httpAPI, i int) error { return api.Set(trafficKey(i), fmt.Sprintf("%016d", i)) }

func readCall(api httpAPI, i int) error {
	_, err := api.Get(trafficKey(i + trafficKeys/2))
	return err
}

// holderCall acquires a lock in a session. The returned call renews the session, and sometimes
// checks instead that it still holds the lock.
func holderCall(api httpAPI, session string) (trafficCall, error) {
	const checkEvery = 7 // no cluster size divides it, so the checks reach all nodes
	key := "locks/" + session
	acquired, err := api.Lock(session, key)
	return func(api httpAPI, i int) error {
		if i%checkEvery != 0 {
			return api.Renew(session)
		}
		held, err := api.Lock(session, key)
		if err == nil && held != acquired {
			return fmt.Errorf("the lock was lost: its grant is %s instead of %s", held, acquired)
		}
		return err
	}, err
}

func (m *membership) createTrafficKeys() error {
	return m.withConnection(m.running[0], func(conn *httpConnection) (err error) {
		api := m.cluster.store.httpAPI(conn)
		for i := 0; i < trafficKeys && err == nil; i++ {
			err = writeCall(api, i)
		}
		return err
	})
}

// withTraffic measures an operation while a writer, a reader and the holder of a lock run.
func (m *membership) withTraffic(operation func() error) (figures, error) {
	var session string
	var holder trafficCall
	err := m.withConnection(m.running[0], func(conn *httpConnection) (err error) {
		api := m.cluster.store.httpAPI(conn)
		if session, err = api.OpenSession(sessionTTL); err == nil {
			holder, err = holderCall(api, session)
		}
		return err
	})
	if err != nil {
		return figures{}, err
	}
	defer m.closeSession(session)
	connected, disconnect := context.WithCancel(m.cluster.ctx)
	defer disconnect()
	calling, stop := context.WithCancel(connected)
	calls := []trafficCall{writeCall, readCall, holder}
	results := make(chan figures)
	for _, call := range calls {
		go func() { results <- repeatCall(calling, m.balanced(connected, call)) }()
	}
	f, err := m.measureSent(operation)
	stop()
	for range calls {
		client := <-results
		f[succeeded] += client[succeeded]
		f[failed] += client[failed]
		f[longest] = max(f[longest], client[longest])
	}
	return f, err
}

// closeSession keeps the expiry of a session out of later measurements. It only logs an error,
// because the calls of a session that has expired have already been counted as failed.
func (m *membership) closeSession(session string) {
	err := m.withConnection(m.running[0], func(conn *httpConnection) error { return m.cluster.store.httpAPI(conn).CloseSession(session) })
	if err != nil {
		log.Printf("%s: closing the session: %v", m.cluster.store.name, err)
	}
}

// balanced returns a client that keeps a connection to each node, until a call on it fails or ctx
// is done.
func (m *membership) balanced(ctx context.Context, call trafficCall) func(i int) error {
	conns, apis := make(map[int]*httpConnection), make(map[int]httpAPI)
	callNode := func(node, i int) error {
		if conns[node] == nil {
			conn, err := m.dial(ctx, node)
			if err != nil {
				return err
			}
			conns[node], apis[node] = conn, m.cluster.store.httpAPI(conn)
		}
		err := conns[node].conn.SetDeadline(time.Now().Add(callTimeout))
		if err == nil {
			err = call(apis[node], i)
		}
		if err != nil {
			_ = conns[node].conn.Close()
			delete(conns, node)
			return fmt.Errorf("%s, node %d: %w", m.cluster.store.name, node, err)
		}
		return nil
	}
	return func(i int) error {
		return m.balancer.route(i, func(node int) error { return callNode(node, i) })
	}
}

// repeatCall makes calls until ctx is done. It counts them, and returns the longest time without a
// successful one.
func repeatCall(ctx context.Context, call func(i int) error) (f figures) {
	const maxLogged = 3
	lastSuccess := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		err := call(i)
		f[longest] = max(f[longest], ms(time.Since(lastSuccess)))
		if err == nil {
			f[succeeded]++
			lastSuccess = time.Now()
		} else {
			f[failed]++
			if f[failed] <= maxLogged {
				log.Printf("a call failed: %v", err)
			}
		}
		time.Sleep(callInterval)
	}
	return f
}
