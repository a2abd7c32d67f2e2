//go:build linux

package chaos

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const (
	// ledgerBucket is the emptiable bucket of every other ledger.
	ledgerBucket = "ledgers"
	// ledgerPrefix begins the keys of all ledgers.
	ledgerPrefix = "ledger/"
	// visitsPerLedger bounds the history of a ledger, and so the search.
	visitsPerLedger = 60
	// ledgerLease is the TTL of a ledger's lease.
	ledgerLease = 300 * time.Millisecond

	unevenSum        = "the sum of the accounts is not zero"
	uncommittedValue = "a value that was never committed is visible"
)

// ledgers has the calls on all ledgers. Those with odd numbers are in ledgerBucket.
type ledgers struct {
	mu    sync.Mutex
	calls map[int][]effect
	// visits counts the visits to the ledgers of each bucket.
	visits [2]int
	// empties are the calls of Empty on ledgerBucket.
	empties []effect
	// shown has the values of watches, listings, stale reads and backups.
	shown map[string]bool
	// work counts the successful calls by their names. It has every name that must occur.
	work          map[string]int
	indeterminate int
}

// useLedgers starts the clients of transactions. erlang has the node with the library, if there is
// one.
func (w *world) useLedgers(erlang []library) {
	l := &w.ledgers
	l.calls, l.shown = make(map[int][]effect), make(map[string]bool)
	l.work = map[string]int{"Transact": 0, "plain write": 0, "empty": 0, "backup": 0}
	clients := map[string]ledgerDriver{goHolder: goAPI{w}, httpHolder: httpAPI{w}}
	for _, e := range erlang {
		clients[erlangHolder], l.work["retried put"] = e, 0
	}
	for name := range clients {
		for _, kind := range []string{"transfer", "audit", "write skew", "guarded write"} {
			l.work[kind+" in "+name] = 0
		}
	}
	for i, name := range []string{goHolder, goHolder, goHolder, httpHolder, erlangHolder} {
		if d := clients[name]; d != nil {
			w.every(100+uint64(i), 40*time.Millisecond, func(r *rand.Rand) { w.newVisit(r, name, d).makeRandomCalls() })
		}
	}
	w.every(110, 500*time.Millisecond, w.observeLedger)
	w.every(111, 2*time.Second, w.emptyLedgers)
	command := w.newCommand()
	w.every(112, 3*time.Second, func(r *rand.Rand) { w.backUpLedgers(r, command) })
}

// record records a call that has ended with an answer, and reports whether it has succeeded.
func (l *ledgers) record(ledger int, e effect, a answer) bool {
	e.end, e.isUnknown = a.end, a.err != nil && a.outcome == unknown
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.err == nil {
		l.work[e.name]++
	} else if e.isUnknown && len(e.wrote) > 0 {
		l.indeterminate++
	} else {
		return false
	}
	l.calls[ledger] = append(l.calls[ledger], e)
	return a.err == nil
}

func (l *ledgers) show(values ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, value := range values {
		l.shown[value] = true
	}
}

func (w *world) observeLedger(r *rand.Rand) {
	v := w.newVisit(r, goHolder, goAPI{w})
	v.options.Timeout = 300 * time.Millisecond
	var values []string
	if n, _ := w.anyNode(r); n != nil && n.Agent.Call("Observe", agent.Observation{Prefix: v.prefix(), Options: v.options}, &values, agentPatience) == nil {
		w.ledgers.show(values...)
	}
}

// emptyLedgers empties ledgerBucket. An indeterminate call names a generation, so it has no effect
// after the next successful one.
func (w *world) emptyLedgers(r *rand.Rand) {
	e := effect{name: "empty", wrote: make(map[ledgerKey]int64), begin: now(), end: math.MaxInt64}
	for key := range ledgerKey(ledgerKeys) {
		e.wrote[key] = 0
	}
	var reply agent.Reply
	a := w.callAgent(r, "Empty", agent.Options{Bucket: ledgerBucket, Timeout: callTimeout}, &reply, &reply)
	l := &w.ledgers
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.err == nil || a.outcome == unknown {
		l.empties = append(l.empties, e)
	}
	if a.err == nil {
		l.work[e.name]++
		for i := range l.empties {
			l.empties[i].end = min(l.empties[i].end, a.end)
		}
	}
}

var savedAccount = regexp.MustCompile(`"key":"<<\\"` + ledgerPrefix + `(\d+)/([0-2])\\">>","value":"<<\\"([^\\]*)\\">>"`)

// backUpLedgers saves the default bucket, and checks the accounts in the backup.
func (w *world) backUpLedgers(r *rand.Rand, c command) {
	backup, _, status := c.run(r, 2*callTimeout, "backup", "--bucket", bucketName(agent.Options{}))
	if status == 0 && w.o.entities {
		w.transfers.Audit(backup)
	}
	saved := savedAccount.FindAllStringSubmatch(backup, -1)
	if status != 0 || len(saved) == 0 {
		return
	}
	sums := make(map[string]int64)
	for _, m := range saved {
		sums[m[1]] += agent.ParseAccount(m[3]).Balance
		w.ledgers.show(m[3])
	}
	for ledger, sum := range sums {
		assert.Zero(w.t, sum, "%s in a backup of ledger %s", unevenSum, ledger)
	}
	w.ledgers.mu.Lock()
	defer w.ledgers.mu.Unlock()
	w.ledgers.work["backup"]++
}

// missingWork returns the kinds of calls that have never succeeded.
func (l *ledgers) missingWork() (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, count := range l.work {
		if count == 0 {
			names = append(names, name)
		}
	}
	return names
}

// awaitLedgers lets the clients run until each kind of call has succeeded.
func (w *world) awaitLedgers() {
	expect.Within(time.Minute, func() bool { return w.t.Failed() || len(w.ledgers.missingWork()) == 0 })
}

// finishLedgers returns the findings about all ledgers. The clients must have stopped.
func (w *world) finishLedgers() (findings []string) {
	l, r := &w.ledgers, rand.New(rand.NewPCG(w.o.seed, 113))
	for _, h := range w.hosts {
		expect.Eventually(w.t, h.node.Name+" stores no intent and no record of a transaction", func() (bool, any) {
			var held agent.Retained
			err := h.node.Agent.Call("Retained", struct{}{}, &held, agentPatience)
			return err == nil && held.Intents == 0, held
		})
	}
	for _, name := range l.missingWork() {
		findings = append(findings, fmt.Sprintf("%s: no %s succeeded", noWork, name))
	}
	w.t.Logf("%d ledgers: %v; %d indeterminate writes; %d values shown", len(l.calls), l.work, l.indeterminate, len(l.shown))
	written := make(map[int64]bool)
	for _, number := range slices.Sorted(maps.Keys(l.calls)) {
		v := w.visitOf(r, number, goHolder, goAPI{w})
		v.options.Timeout = time.Minute
		for key := range ledgerKey(ledgerKeys) {
			assert.True(w.t, v.read(key), "the last read of %s", v.name(key))
		}
		calls := l.calls[number]
		for _, e := range calls {
			for _, write := range e.wrote {
				written[write] = true
			}
		}
		if v.options.Bucket == ledgerBucket {
			calls = slices.Concat(calls, l.empties)
		}
		if finding := checkLedger(calls, searchTime); finding != "" {
			findings = append(findings, "ledger "+strconv.Itoa(number)+" is "+finding)
		}
	}
	for value := range l.shown {
		if !written[agent.ParseAccount(value).Write] {
			findings = append(findings, fmt.Sprintf("%s: %q", uncommittedValue, value))
		}
	}
	return findings
}
