package main

import "strings"

var storageBudgets = []budget{
	{"storage: anonymous memory after reads and writes, MB", overwrites, anonymousMB, nil, 250, ""},
	{"storage: that memory beside etcd, MB", overwrites, anonymousMB, &overwrites, 1, etcdDisk},
	{"storage: its peak during a replacement, MB", storedReplacement, peakMB, nil, 300, ""},
	{"storage: median cold get, in round-trip times", farColdGet, roundTrips, nil, 1.1, ""},
	{"storage: cold gets/s", coldGets, rate, &coldGets, 2, etcdDisk},
	{"storage: puts/s of 4 KiB", storedPuts, rate, &storedPuts, 2, etcdDisk},
	{"storage: restart, s", storedRestart, seconds, &storedRestart, 1, etcdDisk},
	{"storage: replacement, s", storedReplacement, seconds, &storedReplacement, 1, etcdDisk},
	{"storage: puts/s of small keys", smallPuts, rate, &smallPuts, 1, etcdDisk},
	{"storage: restart with small keys, s", smallRestart, seconds, &smallRestart, 1, etcdDisk},
}

const storageColumns = "| operation | store | data, MB | duration, s | ops/s | round trips | memory afterwards, MB | its peak, MB " +
	"| written per byte | read, MB | on disk, MB |"

func (s summary) storageRow(b *strings.Builder, of scenario, c contender) {
	s.sparseRow(b, of, c, dataMB, seconds, rate, roundTrips, anonymousMB, peakMB, writtenPerByte, readMB, diskMB)
}
