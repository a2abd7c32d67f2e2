package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"golang.org/x/sync/errgroup"
)

// The data sets of the membership scenarios. The flags -large-mb and -small-keys set their sizes.
const (
	largeTenth = "large/10"
	largeData  = "large"
	smallTenth = "small/10"
	smallData  = "small"
)

var dataSets = []string{largeTenth, largeData, smallTenth, smallData}

// A dataSet is a sequence of keys of 16 bytes. Their values are random, so no store can compress
// them.
type dataSet struct {
	keys               int
	minValue, maxValue int // in bytes
	version            int // selects other values of the same sizes
}

const dataPrefix = "data/"

func (o options) dataSet(name string) dataSet {
	d := dataSet{keys: o.smallKeys, minValue: 16, maxValue: 16}
	if name == largeData || name == largeTenth {
		d = dataSet{minValue: 2000, maxValue: 16_000}
		d.keys = o.largeMB * 1e6 / ((d.minValue + d.maxValue) / 2)
	}
	if name == largeTenth || name == smallTenth {
		d.keys /= 10
	}
	return d
}

func (dataSet) key(i int) string { return fmt.Sprintf("%s%011d", dataPrefix, i) }

// valueSize spreads the sizes evenly over their range.
func (d dataSet) valueSize(i int) int {
	const prime = 7919
	return d.minValue + i*prime%(d.maxValue-d.minValue+1)
}

func (d dataSet) value(i int) string {
	random, size := rand.NewPCG(uint64(i), uint64(d.version)), d.valueSize(i)
	value := make([]byte, 0, size+8)
	for len(value) < size {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	return string(value[:size])
}

// bytes returns the size of all keys and values.
func (d dataSet) bytes() int64 {
	sum := d.keys * len(d.key(0))
	for i := range d.keys {
		sum += d.valueSize(i)
	}
	return int64(sum)
}

func megabytes(bytes int64) float64 { return float64(bytes) / 1e6 }

// load writes a data set and the keys of the clients, and then limits the bandwidth.
func (m *membership) load(d dataSet) error {
	// Batches shorten the loading of etcd. It still gets more log entries than it retains, so that
	// a new member receives a snapshot, as in a cluster that has run for a while.
	const minBatches, maxBatch = 10_000, 64
	m.data = d
	if err := m.write(0, min(max(d.keys/minBatches, 1), maxBatch)); err != nil {
		return err
	}
	if err := m.createTrafficKeys(); err != nil {
		return err
	}
	if err := m.operator.awaitData(); err != nil {
		return err
	}
	return m.limitBandwidth()
}

// write sets the keys of the data set from first on, in batches. Failed writes are repeated,
// because the writers may overload the store.
func (m *membership) write(first, batch int) error {
	const writers = 64
	var all errgroup.Group
	for writer := range writers {
		next := first + writer*batch
		writeRest := func(conn *httpConnection) error {
			api := m.cluster.store.httpAPI(conn)
			for ; next < m.data.keys; next += writers * batch {
				values := make(map[string]string)
				for i := next; i < min(next+batch, m.data.keys); i++ {
					values[m.data.key(i)] = m.data.value(i)
				}
				if err := api.SetAll(values); err != nil {
					return err
				}
			}
			return nil
		}
		all.Go(func() error {
			return m.retry(func() error { return m.withConnection(m.running[0], writeRest) })
		})
	}
	return all.Wait()
}
