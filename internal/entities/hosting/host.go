package hosting

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

const (
	// lingerQuiet is how long no request must arrive before a drained host exits. Its exit makes
	// the requests that are on their way indeterminate.
	lingerQuiet = 250 * time.Millisecond
	// maxLinger bounds that wait.
	maxLinger = time.Second
	// pollInterval is the delay between two checks of a stopping host's requests.
	pollInterval = 25 * time.Millisecond
)

// Host runs the entities of one kind on one node, and routes that node's requests for them.
type Host struct {
	spec
	store *bucket.Store
	stats *status.KindStats
	// methods has the names of the handlers of a Type.
	methods map[string]bool
	// front and router are the host's processes, and self is the pid of router. For a singleton
	// both are the keeper.
	front, router, groupLeader gen.Process
	self                       etf.Pid

	// active is canceled when the drain begins. alive is canceled once the host has retired. Both
	// are canceled when the store stops.
	active, alive context.Context
	drain, end    context.CancelFunc
	// routed counts the requests of clients in flight. No further one begins once isRetired is set.
	routed    atomic.Int64
	isRetired atomic.Bool
	// members is this node's copy of the host keys. After a change, placed signals that entities
	// may have to move, and freed that some may have no owner. published signals every copy.
	members                  atomic.Pointer[members]
	placed, freed, published signal
	// hostsChanged signals that an entity with stored casts may have got a host.
	hostsChanged signal
	// infoErased signals that the host's info key may be absent.
	infoErased signal
	// isIndexComplete is this node's copy of the index state. mayLackHints is set while the host
	// has to mark the index as stale. indexChanged signals a change of either, or of the repairer.
	isIndexComplete, mayLackHints atomic.Bool
	indexChanged                  signal
	// hasIndexState is set while that state exists, so some host has used the index.
	hasIndexState  atomic.Bool
	alarmOfInitLog sync.Once
	// notifications counts those of messages in flight.
	notifications atomic.Int64
	receipts      receiptCount
	// unloggedRefusals counts the calls of logRefusal since its last log line.
	unloggedRefusals atomic.Int64
	// lockError is the lasting error of the attempts to get the host key, until one succeeds.
	lockError atomic.Pointer[error]

	// mu protects the following fields, and those of the mandate, its hosted entities, their
	// instances, and all attempts.
	mu      sync.Mutex
	mandate *mandate
	// waiting counts the attempts in queues, and routing the requests of routeAsync and castPlain.
	waiting, routing load
	// plainCasts has a queue for each id with plain casts, and dropped counts those that have
	// failed.
	plainCasts map[string]*plainQueue
	dropped    map[verdict]droppedCasts
	// awaiting has the attempts that await a reply, by number. calls is the last number.
	awaiting map[uint64]*attempt
	calls    uint64
	// answers are the attempts whose replies unlock sends.
	answers []*attempt
	// monitored has the other hosts that the router monitors.
	monitored   map[etf.Pid]bool
	lastArrival time.Time
	// lastFull is when a full cluster has last refused a save.
	lastFull time.Time
	callbackWatch
}

// signal is a channel that merges the notifications that its receiver has not taken.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// newHost is called in the Init of front.
func newHost(s spec, front gen.Process) (*Host, error) {
	store, err := bucket.OfProcess(front)
	if err != nil {
		return nil, err
	}
	h := &Host{spec: s, store: store, stats: store.Driver.Stats.Entities.Of(s.label), front: front, router: front, groupLeader: front.GroupLeader()}
	h.active, h.drain = context.WithCancel(front.Context())
	h.alive, h.end = context.WithCancel(context.WithoutCancel(front.Context()))
	if h.code != nil {
		h.registerMethods()
	}
	if !h.singleton {
		h.members.Store(new(members))
		h.placed, h.freed, h.published = make(signal, 1), make(signal, 1), make(signal, 1)
		h.infoErased, h.indexChanged, h.hostsChanged = make(signal, 1), make(signal, 1), make(signal, 1)
		h.awaiting, h.monitored = make(map[uint64]*attempt), make(map[etf.Pid]bool)
		h.inCallback = make(map[*Instance]struct{})
		h.plainCasts, h.dropped = make(map[string]*plainQueue), make(map[verdict]droppedCasts)
		h.router, err = front.Spawn("", gen.ProcessOptions{Context: h.alive, MailboxSize: routerMailboxSize}, &router{host: h})
	}
	if err != nil {
		h.drain()
		h.end()
		return nil, err
	}
	h.self = h.router.Self()
	return h, nil
}

func (h *Host) log() *slog.Logger {
	if h.singleton {
		return h.store.Driver.Logger().With("singleton", coord.FormatName(h.kind.(etf.Tuple)[1]))
	}
	return h.store.Driver.Logger().With("kind", h.label)
}

// start runs the host in a goroutine, until it has retired after the exit of its front, or the
// store stops.
func (h *Host) start() {
	hosts := bucket.Shared[registry](h.store)
	hosts.add(h)
	drained := make(chan struct{})
	removeDrain := h.store.StopState.OnDrain(h.drain, drained)
	removeStop := context.AfterFunc(h.store.Driver.Context(), func() {
		h.drain()
		h.end()
	})
	go func() {
		defer h.end()
		defer removeStop()
		defer hosts.remove(h)
		err := h.run()
		hosts.onDrained()
		close(drained)
		removeDrain()
		if err == nil {
			select {
			case <-h.front.Context().Done():
				h.retire(hosts)
				return
			case <-h.store.Driver.Ended():
				err = h.store.Driver.Err()
			}
		}
		h.fail(err)
	}()
}

// run returns nil after the drain, or the reason why the front must exit.
func (h *Host) run() error {
	if h.singleton {
		return h.runSingleton()
	}
	go h.watchMembers()
	h.runKind()
	return nil
}

// runKind holds the host key, and acquires it again after each loss, until the drain has ended.
func (h *Host) runKind() {
	defer h.linger()
	for _, err := h.awaitBucket(h.active); err != nil; _, err = h.awaitBucket(h.active) {
		if !h.backOffAfter(err) {
			return
		}
	}
	if h.child == nil {
		<-h.active.Done()
		return
	}
	if !h.awaitMembers() {
		return
	}
	if len(*h.members.Load()) == 0 { // no host has seen which release has run last
		h.suspectOldHosts()
	}
	for {
		m, err := h.acquire(entitykey.Serving)
		if err != nil {
			return // the drain has begun
		}
		m.serve()
		m.close()
		if !sleep.Jittered(h.active, lifecycle.MinDelay) {
			return
		}
	}
}

// awaitMembers waits until the host may take its key, and reports false if the drain begins first.
// Without a copy of the host keys, it would refuse the entities that the others move to it.
func (h *Host) awaitMembers() bool {
	for isLogged := false; ; isLogged = true {
		select {
		case <-h.published:
		case <-h.active.Done():
			return false
		}
		old := h.members.Load().oldServingNode()
		if old == "" || h.Version == anyVersion {
			return true
		}
		if !isLogged {
			h.log().Warn("this host only routes requests, because hosts of release 0.4 cannot read a state with a version",
				"old", old, "hint", "upgrade all hosts of the kind before you set Version")
		}
	}
}

// linger waits for the requests that are on their way to this host after its drain.
func (h *Host) linger() {
	if h.child == nil {
		return
	}
	ctx, cancel := context.WithTimeout(h.alive, maxLinger)
	defer cancel()
	for unlocked := time.Now(); !h.isQuiet(unlocked) && ctx.Err() == nil; {
		sleep.For(ctx, pollInterval)
	}
}

func (h *Host) isQuiet(unlocked time.Time) bool {
	h.mu.Lock()
	defer h.unlock()
	return min(time.Since(unlocked), time.Since(h.lastArrival)) >= lingerQuiet
}

// instances returns the processes that serve on this host.
func (h *Host) instances() []etf.Pid {
	h.mu.Lock()
	m := h.mandate
	h.unlock()
	pids := []etf.Pid{}
	if m == nil {
		return pids
	}
	for _, e := range m.snapshot() {
		h.mu.Lock()
		if in := e.instance; e.machine.State() == lifecycle.Serving && !in.over && in.needProcess() == nil {
			pids = append(pids, in.pid)
		}
		h.unlock()
	}
	return pids
}
