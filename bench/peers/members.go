package main

import (
	"fmt"
	"slices"
	"time"
)

// The membership scenarios change the members of a persistent cluster that has data. All scenarios
// of one data set share a cluster, and any selection of them can run.
const (
	firstCount   = "count after loading"
	quietCatchUp = "catch-up without clients"
	catchUp      = "catch-up"
	replacement  = "replacement"
	deploy       = "deploy"
	laterCount   = "count after a deploy"
	growBySpares = "resize from 3 to 5"
	shrink       = "resize from 5 to 3"
	growStandbys = "resize from 3 to 5 with standbys"
)

var memberOperations = []string{firstCount, quietCatchUp, catchUp, replacement, deploy, laterCount, growBySpares, shrink, growStandbys}

// memberMachines has a machine for each node that memberOperations start: the first three, one for
// the replacement, three for the deploy, and two for each growth.
var memberMachines = network{members: 11}

func memberScenario(operation, dataSet string) scenario {
	return scenario{operation: operation, at: dataSet, over: memberMachines}
}

func (s scenario) changesMembers() bool { return s.over == memberMachines }

// hasTraffic reports whether clients run during a membership scenario.
func (s scenario) hasTraffic() bool { return !s.counts() && s.operation != quietCatchUp }

func (s scenario) counts() bool { return s.operation == firstCount || s.operation == laterCount }

// memberScenarios returns the scenarios, grouped by cluster.
func memberScenarios() (all [][]scenario) {
	for _, dataSet := range dataSets {
		var group []scenario
		for _, operation := range memberOperations {
			group = append(group, memberScenario(operation, dataSet))
		}
		all = append(all, group)
	}
	return all
}

// prepare loads the data, unless the cluster has it, and makes the changes that precede a scenario.
func (m *membership) prepare(s scenario) error {
	if m.data.keys == 0 {
		if err := m.load(m.options.dataSet(s.at)); err != nil {
			return err
		}
	}
	var err error
	switch {
	case s.operation == shrink && len(m.running) == nodes:
		err = m.grow(false)
	case s.operation == growStandbys:
		err = m.shrink()
	case s.operation == laterCount && !m.isDeployed:
		err = m.deploy()
	case s.operation == catchUp, s.operation == quietCatchUp:
		err = m.missWrites()
	}
	if err != nil {
		return err
	}
	_, err = m.settledWrites()
	return err
}

func (m *membership) measure(s scenario) (f figures, err error) {
	operation := map[string]func() error{
		firstCount:   m.count,
		quietCatchUp: m.catchUp,
		catchUp:      m.catchUp,
		replacement:  m.replace,
		deploy:       m.deploy,
		laterCount:   m.count,
		growBySpares: func() error { return m.grow(false) },
		shrink:       m.shrink,
		growStandbys: func() error { return m.grow(true) },
	}[s.operation]
	switch {
	case s.hasTraffic():
		f, err = m.measureWithTraffic(operation)
	case s.counts():
		f, err = m.measureWithWrites(operation)
	default:
		f, err = m.measureSent(operation)
	}
	f[dataKeys], f[dataMB] = float64(m.data.keys), megabytes(m.data.bytes())
	f[sentPerByte] = f[sentMB] / f[dataMB]
	return f, err
}

// measureSent returns the duration of an operation, and the bytes that the nodes send meanwhile.
func (m *membership) measureSent(operation func() error) (figures, error) {
	began, before := time.Now(), m.sent.Load()
	err := operation()
	return figures{seconds: time.Since(began).Seconds(), sentMB: megabytes(m.sent.Load() - before)}, err
}

// measureWithWrites also returns the bytes that an operation makes the nodes write.
func (m *membership) measureWithWrites(operation func() error) (figures, error) {
	before, err := m.written()
	if err != nil {
		return figures{}, err
	}
	f, err := m.measureSent(operation)
	if err != nil {
		return f, err
	}
	after, err := m.settledWrites()
	f[writtenMB] = megabytes(after - before)
	return f, err
}

// measureWithTraffic runs clients during an operation, and then during a control period of the same
// length. That period shows the noise in the gaps, and the bytes that the clients cause.
func (m *membership) measureWithTraffic(operation func() error) (figures, error) {
	f, err := m.withTraffic(operation)
	if err != nil {
		return f, err
	}
	control, err := m.withTraffic(func() error { return m.sleep(time.Duration(f[seconds] * float64(time.Second))) })
	f[controlGap], f[controlMB] = control[longest], control[sentMB]
	// Clients that the operation has slowed down have caused fewer bytes.
	callRatio := min(1, f[succeeded]/max(1, control[succeeded]))
	f[sentMB] = max(0, f[sentMB]-callRatio*control[sentMB])
	f[failed] += control[failed]
	f[succeeded] += control[succeeded]
	return f, err
}

func (m *membership) count() error {
	keys, err := m.operator.count(m.running[0], dataPrefix)
	if err == nil && keys != m.data.keys {
		return fmt.Errorf("the count is %d instead of %d", keys, m.data.keys)
	}
	return err
}

// missWrites stops a member, and writes 1 % of the keys. Half of those are new, so that the
// member's number of keys shows whether it has caught up.
func (m *membership) missWrites() error {
	if err := m.stopFollower(); err != nil {
		return err
	}
	half := max(1, m.data.keys/200)
	m.data.keys += half
	m.data.version++
	return m.write(m.data.keys-2*half, 1)
}

func (m *membership) stopFollower() (err error) {
	m.absent, err = m.operator.follower()
	if err != nil {
		return err
	}
	return m.withdraw(m.absent, m.operator.stop)
}

func (m *membership) catchUp() error {
	m.running = append(m.running, m.absent)
	if err := m.operator.start(m.absent); err != nil {
		return err
	}
	if err := m.admit(m.absent); err != nil {
		return err
	}
	return m.operator.awaitData()
}

// replace starts the new node without data, so it takes a full merge.
func (m *membership) replace() error {
	if err := m.retireFollower(); err != nil {
		return err
	}
	if err := m.addNode(false); err != nil {
		return err
	}
	return m.operator.awaitData()
}

func (m *membership) deploy() error {
	for _, old := range slices.Clone(m.running) {
		if err := m.addNode(true); err != nil {
			return err
		}
		if err := m.withdraw(old, m.operator.retire); err != nil {
			return err
		}
	}
	m.isDeployed = true
	return m.operator.awaitData()
}

func (m *membership) grow(withStandbys bool) error {
	for len(m.running) < five.members {
		if err := m.addNode(withStandbys); err != nil {
			return err
		}
	}
	return m.resize()
}

func (m *membership) shrink() error {
	for len(m.running) > nodes {
		if err := m.retireFollower(); err != nil {
			return err
		}
		if err := m.resize(); err != nil {
			return err
		}
	}
	return nil
}

func (m *membership) resize() error {
	if err := m.operator.resize(len(m.running)); err != nil {
		return err
	}
	return m.operator.awaitData()
}

func (m *membership) retireFollower() error {
	node, err := m.operator.follower()
	if err != nil {
		return err
	}
	return m.withdraw(node, m.operator.retire)
}
