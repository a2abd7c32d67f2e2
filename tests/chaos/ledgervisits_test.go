//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

// A visit is a few reads and a write of one client on one ledger.
type visit struct {
	w       *world
	r       *rand.Rand
	client  string
	driver  ledgerDriver
	ledger  int
	options agent.Options
	// found has the answers to its reads.
	found map[ledgerKey]answer
}

// newVisit returns a visit to the current ledger of either bucket.
func (w *world) newVisit(r *rand.Rand, client string, d ledgerDriver) *visit {
	l, parity := &w.ledgers, r.IntN(3)/2
	l.mu.Lock()
	defer l.mu.Unlock()
	l.visits[parity]++
	return w.visitOf(r, 2*(l.visits[parity]/visitsPerLedger)+parity, client, d)
}

func (w *world) visitOf(r *rand.Rand, ledger int, client string, d ledgerDriver) *visit {
	v := &visit{w: w, r: r, client: client, driver: d, ledger: ledger, found: make(map[ledgerKey]answer)}
	v.options.Timeout = callTimeout
	if client == goHolder { // often too short, so that commits are canceled at every stage
		v.options.Timeout = 10 * time.Millisecond << r.IntN(9)
	}
	if ledger%2 == 1 {
		v.options.Bucket = ledgerBucket
	}
	return v
}

func (v *visit) prefix() string            { return fmt.Sprint(ledgerPrefix, v.ledger, "/") }
func (v *visit) name(key ledgerKey) string { return fmt.Sprint(v.prefix(), key) }

func (v *visit) account(key ledgerKey) agent.Account { return agent.ParseAccount(v.found[key].got) }

// read reads keys one after the other, and reports whether all reads have succeeded.
func (v *visit) read(keys ...ledgerKey) bool {
	for _, key := range keys {
		if !v.recordRead(key, now(), v.driver.getText(v.r, v.name(key), v.options)) {
			return false
		}
	}
	return true
}

func (v *visit) recordRead(key ledgerKey, begin int64, a answer) bool {
	if a.outcome == absent {
		a.err = nil
	}
	v.found[key] = a
	return v.w.ledgers.record(v.ledger, effect{name: "get", saw: map[ledgerKey]int64{key: v.account(key).Write}, begin: begin}, a)
}

// A draft is a transaction that a visit builds, with its effect.
type draft struct {
	*visit
	effect effect
	steps  []agent.Step
	write  int64
}

func (v *visit) draft(name string) *draft {
	return &draft{visit: v, write: v.w.values.Add(1), effect: effect{name: name, saw: map[ledgerKey]int64{}, wrote: map[ledgerKey]int64{}}}
}

// ifUnchanged requires the entries that the visit has read.
func (d *draft) ifUnchanged(keys ...ledgerKey) *draft {
	for _, key := range keys {
		s := agent.Step{Op: "if_absent", Key: d.name(key)}
		if a := d.found[key]; a.outcome == found {
			s.Op, s.Rev = "if_rev", new(publicRev(a.rev))
		}
		d.steps, d.effect.saw[key] = append(d.steps, s), d.account(key).Write
	}
	return d
}

func (d *draft) value(balance int64) string {
	return agent.Account{Write: d.write, Balance: balance}.String()
}

func (d *draft) set(key ledgerKey, balance int64) *draft {
	d.steps, d.effect.wrote[key] = append(d.steps, agent.Step{Op: "set", Key: d.name(key), Value: d.value(balance)}), d.write
	return d
}

func (d *draft) delete(key ledgerKey) *draft {
	d.steps, d.effect.wrote[key] = append(d.steps, agent.Step{Op: "delete", Key: d.name(key)}), 0
	return d
}

// commit reports whether the transaction is known to have committed.
func (d *draft) commit() bool {
	d.effect.name += " in " + d.client
	return d.run(func() answer { return d.driver.commit(d.r, d.steps, d.options) })
}

// run records a call that has the draft's effect.
func (d *draft) run(call func() answer) bool {
	d.effect.begin = now()
	a := call()
	return d.w.ledgers.record(d.ledger, d.effect, a)
}

func (v *visit) makeRandomCalls() {
	accounts, slots := v.r.Perm(3), v.r.Perm(2)
	from, to := firstAccount+ledgerKey(accounts[0]), firstAccount+ledgerKey(accounts[1])
	slot, otherSlot := firstSlot+ledgerKey(slots[0]), firstSlot+ledgerKey(slots[1])
	switch n := v.r.IntN(12); {
	case n < 2 && v.client == goHolder:
		v.transact(from, to)
	case n < 4 && v.read(from, to):
		v.draft("transfer").ifUnchanged(from, to).set(from, v.account(from).Balance-1).set(to, v.account(to).Balance+1).commit()
	case n == 4:
		v.audit()
	case n == 5 && v.read(slot):
		v.draft("write skew").ifUnchanged(slot).set(otherSlot, 0).commit()
	case n == 6 && v.read(slot):
		v.draft("move").ifUnchanged(slot).delete(slot).set(otherSlot, 0).commit()
	case n == 7 || n == 8:
		v.lead()
	case n == 9 && v.read(from):
		v.plainWrite(from)
	case n > 9 && v.read(slot):
		v.plainWrite(slot)
	}
}

// transact is a transfer by Store.Transact. If the node is killed, the entries that it has read are
// unknown.
func (v *visit) transact(from, to ledgerKey) {
	d := v.draft("Transact").set(from, 0).set(to, 0)
	d.run(func() answer {
		var result agent.Transferred
		a := v.w.callAgent(v.r, "Transfer", agent.Transfer{From: v.name(from), To: v.name(to), Write: d.write, Options: v.options}, &result, &result.Reply)
		if result.Ended != 0 {
			d.effect.saw[from], d.effect.saw[to] = result.Before[0].Write, result.Before[1].Write
		}
		return a
	})
}

func (v *visit) audit() {
	accounts := []ledgerKey{firstAccount, firstAccount + 1, firstAccount + 2}
	if !v.read(accounts...) || !v.draft("audit").ifUnchanged(accounts...).commit() {
		return
	}
	var sum int64
	for _, key := range accounts {
		sum += v.account(key).Balance
	}
	assert.Zero(v.w.t, sum, "%s in an audit of ledger %d", unevenSum, v.ledger)
}

// lead writes the state as the holder of the lease. Or it takes the lease, from its holder if
// necessary, and reads the state.
func (v *visit) lead() {
	begin := now()
	a, token := v.w.inGo(v.r, func(n *cluster.Node) (cluster.Result, error) { return n.Get([]byte(v.name(leaseKey)), v.options) })
	switch {
	case !v.recordRead(leaseKey, begin, a):
		return
	case a.outcome == found && v.r.IntN(3) > 0:
		d := v.draft("guarded write").set(stateKey, 0)
		d.steps, d.effect.saw[leaseKey] = append(d.steps, agent.Step{Op: "if_held", Key: v.name(leaseKey), Token: token}), v.account(leaseKey).Write
		d.commit()
		return
	case a.outcome == found:
		v.plainWrite(leaseKey)
	}
	d := v.draft("takeover")
	d.steps = []agent.Step{{Op: "create", Key: v.name(leaseKey), Value: d.value(0), TTL: ledgerLease.String()}}
	d.effect.saw[leaseKey], d.effect.wrote[leaseKey] = 0, d.write
	if d.commit() {
		v.read(stateKey)
		v.lead()
	}
}

// plainWrite swaps, deletes or puts a key that the visit has read. It keeps the balance of an
// account.
func (v *visit) plainWrite(key ledgerKey) {
	old, name, balance := v.found[key], []byte(v.name(key)), v.account(key).Balance
	d := v.draft("plain write").ifUnchanged(key).set(key, balance)
	value, options := d.value(balance), v.options
	options.Mutable = true
	call := func(n *cluster.Node) (cluster.Result, error) { return n.Put(name, []byte(value), options) }
	switch {
	case old.outcome == absent && options.Bucket == ledgerBucket:
		return // a concurrent Empty may erase the entry of a put that follows it
	case old.outcome == absent:
	case key == leaseKey, key >= firstSlot && v.r.IntN(4) > 0:
		d.delete(key)
		call = func(n *cluster.Node) (cluster.Result, error) {
			return cluster.Result{}, n.Delete(name, publicRev(old.rev), v.options)
		}
	default:
		call = func(n *cluster.Node) (cluster.Result, error) {
			return n.Swap(name, publicRev(old.rev), []byte(value), v.options)
		}
	}
	erlang, isErlang := v.driver.(library)
	if isErlang && old.outcome == absent {
		d.effect.name = "retried put"
	}
	d.run(func() (a answer) {
		if d.effect.name == "retried put" {
			a = erlang.putText(v.name(key), value, v.options)
		} else {
			a, _ = v.w.inGo(v.r, call)
		}
		if a.err == nil && old.outcome == absent && a.got != value {
			v.w.ledgers.show(a.got)
			a.outcome, a.err = refused, errOtherValue
		}
		return a
	})
}
