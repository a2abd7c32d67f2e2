package main

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/lan"
)

// The storage scenarios measure three persistent members whose values exceed their caches. The
// nodes are embedded, so that no HTTP gateway affects the rates. Any selection of them can run.

const ofStorage = "storage"

// storageHere and storageMachines have a fourth address for a replacement.
var (
	storageHere     = network{members: nodes + 1, shared: true, storage: true}
	storageMachines = network{members: nodes + 1, storage: true}
)

var (
	storedPuts        = scenario{"puts of all keys", 64, ofStorage, storageHere}
	coldGets          = scenario{"cold gets of all keys", 64, ofStorage, storageHere}
	overwrites        = scenario{"overwrites of a fifth", 64, ofStorage, storageHere}
	storedRestart     = scenario{"restart", 0, ofStorage, storageHere}
	storedReplacement = scenario{replacement, 0, ofStorage, storageHere}
	smallPuts         = scenario{"puts of small keys", 64, ofStorage, storageHere}
	smallRestart      = scenario{"restart with small keys", 0, ofStorage, storageHere}
	farColdGet        = scenario{"cold get at 50 ms RTT", 1, ofStorage, storageMachines}
)

// storageScenarios are grouped by cluster.
var storageScenarios = [][]scenario{{storedPuts, coldGets, overwrites, storedRestart, storedReplacement},
	{smallPuts, smallRestart}, {farColdGet}}

// storedSet returns a data set of the storage scenarios.
func storedSet(keys, valueBytes, version int) dataSet {
	return dataSet{keys: keys, minValue: valueBytes, maxValue: valueBytes, version: version}
}

// prepareStorage runs the steps that precede a scenario, unless an earlier scenario has.
func (m *membership) prepareStorage(s scenario) (err error) {
	if m.data.keys == 0 && s != storedPuts && s != smallPuts {
		_, err = m.putAll(s)
	}
	switch {
	case err != nil:
	case s == overwrites && !m.hasReadAll:
		_, err = m.getAll()
	case s == storedReplacement:
		err = m.createTrafficKeys()
	case s == storedRestart, s == smallRestart:
		err = m.stopFollower()
		if err == nil {
			err = evictFromPageCache(m.cluster.dirOf(m.absent))
		}
	}
	if err == nil {
		_, err = m.settledWrites()
	}
	return err
}

// measureStorage runs a scenario, and adds the memory, the reads and the disk space of the members.
func (m *membership) measureStorage(s scenario) (f figures, _ error) {
	readBefore, err := m.deviceReads()
	if err != nil {
		return f, err
	}
	var peak atomic.Int64
	err = samplePeak(&peak, m.cluster.anonymousBytes, func() (err error) {
		f, err = m.runStorage(s)
		return err
	})
	if err != nil {
		return f, err
	}
	read, err := m.deviceReads()
	if err != nil {
		return f, err
	}
	for pid, bytes := range read {
		f[readMB] += megabytes(bytes - readBefore[pid])
	}
	f[anonymousMB], f[peakMB] = megabytes(m.cluster.anonymousBytes()), megabytes(peak.Load())
	onDisk, err := m.diskBytes()
	f[dataMB], f[diskMB] = megabytes(m.data.bytes()), megabytes(onDisk)
	return f, err
}

func (m *membership) runStorage(s scenario) (figures, error) {
	switch s {
	case storedPuts, smallPuts:
		return m.putAll(s)
	case coldGets:
		return m.getAll()
	case overwrites:
		return m.writeOnLeader(dataOrder{Count: m.data.keys / 5, Clients: s.clients, Version: 1})
	case storedRestart, smallRestart:
		return m.measureSent(m.catchUp)
	case storedReplacement:
		return m.withTraffic(m.replace) // without clients, a learner of etcd does not become ready
	}
	return m.countRoundTrips()
}

// putAll loads the data for a scenario. The switch between machines is slow, so those get a fifth.
func (m *membership) putAll(s scenario) (figures, error) {
	m.data = storedSet(m.options.storedMB*1e6/largeValue, largeValue, 0)
	switch {
	case s == smallPuts, s == smallRestart:
		m.data = m.options.dataSet(smallData)
	case !s.over.shared:
		m.data.keys /= 5
	}
	return m.writeOnLeader(dataOrder{Count: m.data.keys, Clients: storedPuts.clients})
}

// getAll reads the keys in the order of their puts, so a cache of recent values has none of them.
func (m *membership) getAll() (figures, error) {
	m.hasReadAll = true
	return m.runOnLeader(dataOrder{Reads: true, Count: m.data.keys, Clients: coldGets.clients})
}

func (m *membership) runOnLeader(o dataOrder) (figures, error) {
	leader, err := m.cluster.leader()
	if err != nil {
		return figures{}, err
	}
	o.Keys, o.ValueBytes = m.data.keys, m.data.maxValue
	if dir := m.options.profiles; dir != "" {
		m.cluster.loads++
		o.Profile = fmt.Sprintf("%s/%s, storage, %d keys, load %d.pprof", dir, m.cluster.store.name, o.Keys, m.cluster.loads)
	}
	a, err := m.cluster.ask(leader, order{Data: &o}, m.options.stepTimeout)
	if err != nil {
		return figures{}, err
	}
	f := newFigures(a.Measured)
	f[seconds] = float64(o.Count) / f[rate]
	return f, nil
}

// writeOnLeader is runOnLeader for writes. It waits until all members have the keys.
func (m *membership) writeOnLeader(o dataOrder) (figures, error) {
	follower, err := m.operator.follower()
	if err != nil {
		return figures{}, err
	}
	// The field write_bytes would count a whole folio of the page cache for each scattered write.
	written := func() (int64, error) { return procField(m.cluster.processes[follower].Cmd.Process.Pid, "io", "wchar") }
	before, err := written()
	if err != nil {
		return figures{}, err
	}
	f, err := m.runOnLeader(o)
	if err == nil {
		err = m.operator.awaitData()
	}
	if err != nil {
		return f, err
	}
	after, err := written()
	f[writtenPerByte] = float64(after-before) / float64(o.Count*m.data.maxValue)
	return f, err
}

// deviceReads returns the bytes that each running member has read from the device, by process ID.
func (m *membership) deviceReads() (_ map[int]int64, err error) {
	read := make(map[int]int64)
	for _, node := range m.running {
		pid := m.cluster.processes[node].Cmd.Process.Pid
		read[pid], err = procField(pid, "io", "read_bytes")
		if err != nil {
			return nil, err
		}
	}
	return read, nil
}

// countRoundTrips delays the packets between the nodes, and reads the keys that were put first.
func (m *membership) countRoundTrips() (figures, error) {
	for _, from := range m.running {
		for _, to := range m.running {
			m.cluster.machines.Set(from, to, lan.Path{Delay: far.trip / 2})
		}
	}
	gets := min(m.data.keys, 1+int(4*m.options.each/far.trip))
	f, err := m.runOnLeader(dataOrder{Reads: true, Count: gets, Clients: 1})
	f[roundTrips] = f[p50] / float64(far.trip/time.Microsecond)
	return f, err
}
