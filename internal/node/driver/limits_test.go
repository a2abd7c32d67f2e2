package driver

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestAttachRejectsInvalidLimits(t *testing.T) {
	for name, l := range map[string]Limits{
		"value of a frame": {Value: codec.MaxFrame},
		"ties":             {Ties: 1 << 20},
		"key":              {Key: 9 << 20},
		"below 0":          {Outbox: -1},
		"beyond all":       {Key: math.MaxInt},
	} {
		t.Run(name, func(t *testing.T) {
			p := &drivertest.Process{On: "bad@host"}
			require.ErrorIs(t, unattached(&drivertest.Node{Called: p.On}).Attach(p, Options{Limits: l}, nil), ErrLimits)
		})
	}
	l, err := Limits{Value: 8 << 20}.withDefaults()
	require.NoError(t, err)
	require.Equal(t, DefaultLimits.Key, l.Key)
	require.Equal(t, 8<<20, l.Value)
}

// This holds for the default limits, and for the largest valid ones.
func TestLargestRecordFitsIntoFrame(t *testing.T) {
	for _, l := range []Limits{{}, {Key: 2 << 20, Value: 27 << 20, Ties: 64}} {
		l, err := l.withDefaults()
		require.NoError(t, err)
		n := paxos.NodeID{Name: strings.Repeat("n", codec.MaxName), Incarnation: 1<<64 - 1}
		at := paxos.Ballot{Counter: 1<<64 - 1, Proposer: n}
		key := paxos.Key(bytes.Repeat([]byte("k"), l.Key+300))
		e := &paxos.Entry{Rev: at, Prev: at, Value: paxos.Value(make([]byte, l.Value))}
		for range l.Ties {
			e.Ties = append(e.Ties, paxos.Tie{Kind: paxos.TieKey, Subject: string(key[:len(key)/l.Ties]), Rev: at})
		}
		piece := paxos.MergeState{States: []paxos.SlotState{{Records: []paxos.KeyRecord{
			{Key: key, Promised: at, Held: paxos.Held{Ballot: at, Entry: e}}}}}}
		frame, err := codec.AppendFrame(nil, n, n, []paxos.Envelope{{From: n, To: n, Body: piece}})
		require.NoError(t, err)
		require.Less(t, len(frame), codec.MaxFrame)
	}
}
