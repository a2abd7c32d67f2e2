package sim

import (
	"io"
	"reflect"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Stats counts the events of one or more schedules.
type Stats struct {
	Schedules, Events, Messages, Lost, Duplicated int
	// Relayed is how many messages went through a relay.
	Relayed                         int
	Calls, Cancelled, Indeterminate int
	// Retries counts the attempts of puts after their first, Expired those whose window had passed,
	// and Settled the indeterminate changes that a node had to settle.
	Retries, Expired, Settled int
	// Fast is the number of Puts that sent their entry with the Prepare.
	Puts, Fast                       int
	Erasures, Releases, Collected    int
	Epochs, Recoveries, Rebootstraps int
	Faults                           faultCounts
	// Salvages counts the schedules that ended with a cluster that waits for its directories.
	Salvages int
	// Refused counts the writes that ended as paxos.Full.
	Refused int
	// Growths counts the clusters of one that have grown.
	Growths int
	// FastQuorums counts the ballots that were chosen with provisional votes.
	FastQuorums int
	// Swaps counts the swaps that reported success, and Renewals the later deadlines that they gave
	// to holders.
	Swaps, Renewals int
	// Rejoins counts the rollbacks that members detected, and Undetectable those that ended a
	// schedule.
	Rejoins, Undetectable int
	// Raises counts the successful raises of tokens, and RaisedEntries the checks of an entry
	// against one.
	Raises, RaisedEntries int
	// Locks counts the acquisitions of the lock, and Waits those that followed a wait for another.
	Locks, Waits int
	// Listings counts the complete listings.
	Listings  int
	Surveys   SurveyStats
	Txns      TxnStats
	Repairs   RepairStats
	Evictions EvictionStats
	Damage    DamageStats
	Vacancies VacancyStats
	// WatchEvents counts the events that watchers received, by kind.
	WatchEvents [watch.Damaged + 1]int
	// Healing is the longest time of any schedule from the end of the faults until all liveness
	// conditions held, in simulated milliseconds.
	Healing int64
}

// Add adds the counts of o to s.
func (s *Stats) Add(o Stats) {
	longest := max(s.Healing, o.Healing)
	sum(reflect.ValueOf(s).Elem(), reflect.ValueOf(o))
	s.Healing = longest
}

// sum adds up the numbers in structs and arrays.
func sum(a, b reflect.Value) {
	switch a.Kind() {
	case reflect.Struct:
		for i := range a.NumField() {
			sum(a.Field(i), b.Field(i))
		}
	case reflect.Array:
		for i := range a.Len() {
			sum(a.Index(i), b.Index(i))
		}
	default:
		a.SetInt(a.Int() + b.Int())
	}
}

// Run runs a schedule and returns its first violation, or nil. If trace is not nil, it receives one
// line per event. A schedule with transactions must run in a synctest bubble.
func Run(o Options, trace io.Writer) (Stats, *Violation) {
	w := newWorld(o, trace)
	w.tracef("%+v", o)
	w.stats.Schedules = 1
	if o.Transactors > 0 {
		w.txns = newTransactions(w)
		defer w.txns.goroutines.stop()
	}
	w.run()
	violation := w.verdict()
	return w.stats, violation
}

// verdict returns the violation of a schedule that has ended. It returns nil if the faults have
// exceeded a documented limit.
func (w *world) verdict() *Violation {
	switch {
	case w.violation == nil:
	case w.violation.Rule == undetectable:
		w.stats.Undetectable++
	case w.violation.Rule == unrecoverable:
		w.stats.Damage.Unrecoverable++
	case w.violation.Rule == awaitsDirectories:
		w.stats.Salvages++
	default:
		return w.violation
	}
	return nil
}

func (w *world) run() {
	if !w.bootstrapCluster() {
		return
	}
	w.startDamage()
	w.startClients()
	w.startTxnClients()
	w.startLockers()
	w.startNameHolders()
	w.startConditionalPuts()
	w.startWatchers()
	w.startListers()
	w.startSurveys()
	w.scheduleRaises()
	w.changeLimits()
	w.scheduleFault()
	w.startStops()
	w.startTurnover()
	w.runOutages()
	w.runUntil(w.now + w.opt.Duration)
	if w.violation == nil {
		w.heal()
	}
	if w.violation == nil {
		w.requireProgress()
	}
	if w.violation == nil && w.opt.LongAbsence && w.clusters() == 1 {
		w.runLongAbsence()
	}
	if w.violation == nil {
		w.requireQuiet()
	}
	if w.violation == nil && w.clusters() == 1 {
		w.requireErasures()
	}
	for _, h := range w.hosts {
		if w.violation == nil && h.running != nil {
			h.running.checkWritesReproduceState()
		}
	}
	if w.violation != nil {
		return
	}
	if w.stats.Rebootstraps == 0 && w.clusters() == 1 {
		w.checkHistories()
	} else {
		w.checkAgreement()
	}
	w.checkAfterDamage()
}

// bootstrapCluster starts the initial nodes at random times, and waits until all have a
// configuration.
func (w *world) bootstrapCluster() bool {
	for _, h := range w.hosts[:w.opt.Size] {
		h.offset = between(w.flt, -100, 100)
		w.after(between(w.flt, 0, 30), func() { h.start(w.opt.Size) })
	}
	ok := w.await(progressTimeout, func() bool {
		for _, h := range w.hosts[:w.opt.Size] {
			if h.running == nil || h.running.config == nil { // adopted and durable
				return false
			}
		}
		return true
	})
	if !ok {
		w.fail("no progress", "the first nodes did not found a cluster in %d ms", int64(progressTimeout))
	}
	return ok
}

// clusters returns the number of clusters that have existed in the schedule.
func (w *world) clusters() int {
	ids := make(map[paxos.ClusterID]bool)
	for at := range w.witness.configs {
		ids[at.cluster] = true
	}
	return len(ids)
}
