package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A paxosNode is a PaxosKV node. Hold ties each key to its own process: Erase stops the process,
// and waits until the key is erased.
type paxosNode struct {
	ergo     ergo.Node
	entities *entityHost

	mu   sync.Mutex
	held map[string]holding
}

type holding struct {
	process gen.Process
	entry   paxoskv.Entry
}

func startPaxosKV(ctx context.Context, s seat) (node, error) {
	return startOurs(ctx, s, driver.Options{})
}

func startPaxosKVOnDisk(ctx context.Context, s seat) (node, error) {
	storage, err := driver.OpenStorage(s.Dir, nodeName(s, s.Number))
	if err != nil {
		return nil, err
	}
	return startOurs(ctx, s, driver.Options{Storage: storage})
}

// cookie is the distribution cookie of the nodes.
const cookie = "peers"

func nodeName(s seat, i int) string { return fmt.Sprintf("node%d@%s", i, s.Hosts[i]) }

func startOurs(ctx context.Context, s seat, options driver.Options) (node, error) {
	options.Size = cmp.Or(len(s.Members), len(s.Hosts))
	o := dist.Options{Cookie: cookie, Plaintext: true, EPMD: dist.EPMD{Off: true}, Addresses: make(map[string]string),
		Listen: s.Hosts[s.Number] + peerPort, Log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	for i, host := range s.Hosts {
		o.Addresses[nodeName(s, i)] = host + peerPort
	}
	wire, n, err := dist.Start(context.Background(), nodeName(s, s.Number), ergo.Options{
		System:       ergo.System{DisableAnonMetrics: true},
		Applications: []gen.ApplicationBehavior{actors.Application(actors.Cluster(options))}}, o)
	if err != nil {
		return nil, err
	}
	for i := range s.Hosts {
		if i == s.Number || !s.hasNode(i) {
			continue
		}
		if err := wire.Connect(nodeName(s, i)); err != nil {
			return nil, err
		}
	}
	if err := serveHTTP(s.Hosts[s.Number]+requestPort, o.Log); err != nil {
		return nil, err
	}
	return &paxosNode{ergo: n, entities: newEntityHost(n), held: make(map[string]holding)}, full(ctx, options.Size)
}

// serveHTTP starts the server of the flag --http.
func serveHTTP(address string, logger *slog.Logger) error {
	server, err := web.Listen(address, web.Access{WriteToken: writeToken, Plaintext: true})
	if err == nil {
		server.Serve(web.Handler(bucket.Any(""), web.Options{WriteToken: writeToken}), logger)
	}
	return err
}

// full waits until all nodes are voting members; a missing member would distort the results.
func full(ctx context.Context, size int) error {
	for {
		c := paxoskv.Cluster()
		if _, _, voting := bucket.Any("").Driver.Membership(); c.Quorum && voting && len(c.Members) == size {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the cluster is not complete: %v", c)
		}
		pause()
	}
}

func (n *paxosNode) Put(ctx context.Context, key, value string) (string, error) {
	return text(paxoskv.Put(ctx, key, value))
}

// spawn starts a process to tie keys to. Its mailbox is small, because allocating ergo's default of
// 100 messages costs more than a put.
func (n *paxosNode) spawn() (gen.Process, error) {
	return n.ergo.Spawn("", gen.ProcessOptions{MailboxSize: 1}, &owner{})
}

func (n *paxosNode) Hold(ctx context.Context, key, value string) (string, error) {
	p, err := n.spawn()
	if err != nil {
		return "", err
	}
	r, err := paxoskv.Put(ctx, key, value, paxoskv.TiedToPID(p.Self()))
	if err == nil && r.Created {
		n.mu.Lock()
		n.held[key] = holding{p, r}
		n.mu.Unlock()
	}
	return text(r, err)
}

func (n *paxosNode) Erase(ctx context.Context, key string) error {
	n.mu.Lock()
	h := n.held[key]
	delete(n.held, key)
	n.mu.Unlock()
	h.process.Kill()
	for {
		holds, stop := paxoskv.Default().While(ctx, h.entry)
		<-holds.Done()
		err := context.Cause(holds)
		stop()
		if errors.Is(err, paxoskv.ErrErased) {
			return nil
		}
		if !errors.Is(err, paxoskv.ErrNoQuorum) { // on a busy machine this only means that the outcome is uncertain
			return err
		}
		pause()
	}
}

func (n *paxosNode) Create(ctx context.Context, key, value string) (func() error, error) {
	e, err := paxoskv.Put(ctx, key, value, paxoskv.Mutable())
	return func() error { return paxoskv.Default().Delete(ctx, e) }, err
}

func (n *paxosNode) Tombstones() int {
	_, tombstones, _ := bucket.Any("").Held()
	return tombstones
}

func (n *paxosNode) Tie(context.Context) (putFunc, error) {
	p, err := n.spawn()
	if err != nil {
		return nil, err
	}
	to := paxoskv.TiedToPID(p.Self())
	return func(ctx context.Context, key, value string) (string, error) {
		return text(paxoskv.Put(ctx, key, value, to))
	}, nil
}

// Crowd ties the keys to a thousand processes.
func (n *paxosNode) Crowd(ctx context.Context, keys int, value string) error {
	errs := make([]error, 1000)
	var all sync.WaitGroup
	for p := range errs {
		all.Go(func() {
			var tiedPut putFunc
			tiedPut, errs[p] = n.Tie(ctx)
			for k := p; k < keys && errs[p] == nil; k += len(errs) {
				_, errs[p] = tiedPut(ctx, crowdKey(k), value)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func (n *paxosNode) Crowded(context.Context) (bool, error) {
	_, _, ties := bucket.Any("").Held()
	return ties > 10, nil // the store ties some keys of its own
}

func (n *paxosNode) Get(ctx context.Context, key string) (string, error) {
	e, err := paxoskv.Get(ctx, key)
	if errors.Is(err, paxoskv.ErrNotFound) {
		return "", nil
	}
	return text(e, err)
}

// Local needs no option: a permanent key is read from memory, and the read is still linearizable.
func (n *paxosNode) Local(ctx context.Context, key string) (string, error) { return n.Get(ctx, key) }

func (n *paxosNode) Leads() bool { return false }

// leadership is the key of the leader's lock.
const leadership = "leader"

func (n *paxosNode) Lead(ctx context.Context) (time.Time, error) {
	_, err := paxoskv.Default().Lock(ctx, leadership)
	return time.Now(), err
}

// Resign stops the process that holds the lock.
func (n *paxosNode) Resign(ctx context.Context) (time.Time, error) {
	e, err := paxoskv.Get(ctx, leadership)
	if err != nil {
		return time.Time{}, err
	}
	p, at := n.ergo.ProcessByPid(e.Ties.PIDs[0]), time.Now()
	p.Kill()
	return at, nil
}

// owner is a process that keys are tied to.
type owner struct{ gen.Server }

func (*owner) Init(*gen.ServerProcess, ...etf.Term) error { return nil }

func text(r paxoskv.Entry, err error) (string, error) {
	s, _ := r.Value.(string)
	return s, err
}
