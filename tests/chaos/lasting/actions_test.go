//go:build linux

package lasting

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/writes"
)

const (
	// longLifetime outlasts a test, and maxShortLifetime bounds what expires during it.
	longLifetime, maxShortLifetime = time.Hour, 3 * time.Second
	// maxHeldBytes bounds the value of a lock or a session, so that it counts as coordination.
	maxHeldBytes = 600
)

// action is one way to use the store.
type action struct {
	name string
	// draw returns a write, or the zero Write if the action has nothing to apply to.
	draw func(*mixer) writes.Write
}

// actions has every kind of write that a client can make.
var actions = []action{
	{"permanent", (*mixer).putPermanent},
	{"mutable", func(m *mixer) writes.Write { return m.create(writes.Set) }},
	{"longer", func(m *mixer) writes.Write { return m.overwrite(writes.Set, m.mutable, 1+m.valueBytes()) }},
	{"equal", func(m *mixer) writes.Write { return m.overwrite(writes.Set, m.mutable, 0) }},
	{"shorter", func(m *mixer) writes.Write { return m.overwrite(writes.Set, m.mutable, -1) }},
	{"delete", func(m *mixer) writes.Write { return m.remove(writes.Delete, m.mutable) }},
	{"set and delete", func(m *mixer) writes.Write { return m.transient(writes.SetAndDelete) }},
	{"long TTL", func(m *mixer) writes.Write { return m.create(writes.PutExpiring) }},
	{"short TTL", func(m *mixer) writes.Write { return m.transient(writes.PutExpiring) }},
	{"renewal", func(m *mixer) writes.Write { return m.overwrite(writes.Renew, m.leases, 0) }},
	{"lock", func(m *mixer) writes.Write { return m.held(writes.Lock, false) }},
	{"kept lock", func(m *mixer) writes.Write { return m.held(writes.Lock, true) }},
	{"session", func(m *mixer) writes.Write { return m.held(writes.Session, false) }},
	{"kept session", func(m *mixer) writes.Write { return m.held(writes.Session, true) }},
	{"HTTP session", func(m *mixer) writes.Write { return m.held(writes.HTTPSession, false) }},
	{"kept HTTP session", func(m *mixer) writes.Write { return m.held(writes.HTTPSession, true) }},
	{"name", func(m *mixer) writes.Write { return m.held(writes.Name, false) }},
	{"kept name", func(m *mixer) writes.Write { return m.held(writes.Name, true) }},
	{"election", func(m *mixer) writes.Write { return m.held(writes.Elect, false) }},
	{"transaction", func(m *mixer) writes.Write { return m.create(writes.Transact) }},
	{"equal transaction", func(m *mixer) writes.Write { return m.overwrite(writes.Transact, m.pairs, 0) }},
	{"emptiable", func(m *mixer) writes.Write { return m.transient(writes.PutEmptiable) }},
	{"empty", (*mixer).empty},
	{"entity", func(m *mixer) writes.Write { return m.newEntity(writes.Save) }},
	{"longer state", func(m *mixer) writes.Write { return m.overwrite(writes.Save, m.entities, 1+m.valueBytes()) }},
	{"equal state", func(m *mixer) writes.Write { return m.overwrite(writes.Save, m.entities, 0) }},
	{"delete entity", func(m *mixer) writes.Write { return m.remove(writes.DeleteEntity, m.entities) }},
	{"keyed call", (*mixer).keyedCall},
	{"alarm", func(m *mixer) writes.Write { return m.newEntity(writes.SetAlarm) }},
	{"message", func(m *mixer) writes.Write { return m.transient(writes.Post) }},
	{"backlog", func(m *mixer) writes.Write { return m.transient(writes.PostToBacklog) }},
	{"timers", func(m *mixer) writes.Write { return m.newEntity(writes.SetTimers) }},
	{"failing timers", func(m *mixer) writes.Write { return m.newEntity(writes.SetFailingTimers) }},
}

// pool has keys or ids that exist, with the length of their values. It returns them in turn, so
// that overwrites reach all of them.
type pool struct {
	keys    []string
	lengths map[string]int
	turn    int
}

func newPool() *pool { return &pool{lengths: make(map[string]int)} }

func (p *pool) add(w writes.Write) {
	if _, exists := p.lengths[w.Key]; !exists {
		p.keys = append(p.keys, w.Key)
	}
	p.lengths[w.Key] = len(w.Value)
}

// next returns "" if the pool is empty.
func (p *pool) next() string {
	if len(p.keys) == 0 {
		return ""
	}
	p.turn++
	return p.keys[p.turn%len(p.keys)]
}

func (p *pool) remove(key string) {
	p.keys = slices.DeleteFunc(p.keys, func(k string) bool { return k == key })
	delete(p.lengths, key)
}

// mixer draws the writes of a scenario, and records what they have created.
type mixer struct {
	*world
	scenario
	mutable, leases, pairs, entities *pool
	// permanent has the keys that cannot be deleted, and permanentBytes about their size.
	permanent      map[string]bool
	permanentBytes int
	// entityIDs has each entity that may exist, and states the last state that is certain.
	entityIDs []string
	states    map[string]string
	// backlog has the receivers of the messages that wait for a host.
	backlog []string
}

func newMixer(w *world, s scenario) *mixer {
	return &mixer{world: w, scenario: s, mutable: newPool(), leases: newPool(), pairs: newPool(), entities: newPool(),
		permanent: make(map[string]bool), states: make(map[string]string)}
}

// logUniform returns a number between two others. Each order of magnitude is equally likely.
func logUniform(r *rand.Rand, least, most int) int {
	return int(float64(least) * math.Pow(float64(most)/float64(least), r.Float64()))
}

func (m *mixer) valueBytes() int { return logUniform(m.Random, minValueBytes, m.maxValueBytes) }

func (m *mixer) shortLifetime() time.Duration {
	return time.Second + time.Duration(m.Random.Int64N(int64(maxShortLifetime-time.Second)))
}

func (m *mixer) create(kind writes.Kind) writes.Write {
	return writes.Write{Kind: kind, Key: m.TrackedKey(), Value: m.Text(m.valueBytes()), Lifetime: longLifetime}
}

// putPermanent leaves most of the room to data that can be deleted.
func (m *mixer) putPermanent() writes.Write {
	const recordBytes = 100
	if m.permanentBytes > m.roomBytes()/8 {
		return writes.Write{}
	}
	w := m.create(writes.PutPermanent)
	m.permanent[w.Key], m.permanentBytes = true, m.permanentBytes+len(w.Value)+recordBytes
	return w
}

func (m *mixer) transient(kind writes.Kind) writes.Write {
	return writes.Write{Kind: kind, Key: m.TransientKey(m.keyBytes), Value: m.Text(m.valueBytes()), Lifetime: m.shortLifetime()}
}

func (m *mixer) held(kind writes.Kind, keep bool) writes.Write {
	return writes.Write{Kind: kind, Key: m.TransientKey(m.keyBytes), Value: m.Text(min(m.valueBytes(), maxHeldBytes)),
		Lifetime: longLifetime, Keep: keep}
}

func (m *mixer) newEntity(kind writes.Kind) writes.Write {
	w := writes.Write{Kind: kind, Key: "entity " + m.Text(0), Value: m.Text(m.valueBytes()), Lifetime: m.shortLifetime()}
	m.entityIDs = append(m.entityIDs, w.Key)
	return w
}

func (m *mixer) overwrite(kind writes.Kind, p *pool, growth int) writes.Write {
	key := p.next()
	if key == "" {
		return writes.Write{}
	}
	return writes.Write{Kind: kind, Key: key, Value: m.Text(min(p.lengths[key]+growth, maxOverwriteBytes)), Lifetime: longLifetime}
}

func (m *mixer) remove(kind writes.Kind, p *pool) writes.Write {
	key := p.next()
	if key == "" {
		return writes.Write{}
	}
	p.remove(key)
	return writes.Write{Kind: kind, Key: key}
}

// keyedCall has the shortest retention, because only its expiry removes a receipt.
func (m *mixer) keyedCall() writes.Write {
	w := m.overwrite(writes.SaveOnce, m.entities, 0)
	w.Lifetime = time.Millisecond
	return w
}

// empty is rare, so that the bucket has keys to erase.
func (m *mixer) empty() writes.Write {
	if m.Random.IntN(16) > 0 {
		return writes.Write{}
	}
	return writes.Write{Kind: writes.Empty, Key: writes.EmptiableBucket}
}

// offer sends writes that the cluster may refuse, records their effects, and returns the number of
// accepted ones.
func (m *mixer) offer(batch ...writes.Write) int {
	for _, w := range batch {
		delete(m.states, w.Key)
	}
	accepted := m.Offer(batch...)
	for _, w := range accepted {
		switch w.Kind {
		case writes.Set:
			m.mutable.add(w)
		case writes.Transact:
			m.pairs.add(w)
		case writes.PutExpiring:
			if w.Lifetime == longLifetime {
				m.leases.add(w)
			}
		case writes.Save, writes.SaveOnce, writes.SetAlarm, writes.SetTimers, writes.SetFailingTimers:
			m.entities.add(w)
			m.states[w.Key] = w.Value
		case writes.PostToBacklog:
			m.backlog = append(m.backlog, w.Key)
		}
	}
	return len(accepted)
}

// drawBatch returns up to count writes of the mix, for different keys.
func (m *mixer) drawBatch(count int) (batch []writes.Write) {
	for range count {
		a := m.mix[m.Random.IntN(len(m.mix))]
		w := a.draw(m)
		if w.Kind != "" && !slices.ContainsFunc(batch, func(other writes.Write) bool { return other.Key == w.Key }) {
			batch = append(batch, w)
		}
	}
	return batch
}
