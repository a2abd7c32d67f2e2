package codec_test

import (
	"fmt"
	"math/rand"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	alice = paxos.NodeID{Name: "alice@127.0.0.1", Incarnation: 1 << 60}
	bob   = paxos.NodeID{Name: "bob@127.0.0.1", Incarnation: 7}
)

func envelope(b paxos.Body) paxos.Envelope {
	return paxos.Envelope{From: alice, To: bob, Cluster: 1 << 63, Epoch: 300, Body: b}
}

// requireRoundTrip writes and reads envs, which go from alice to bob.
func requireRoundTrip(t *testing.T, d *codec.Decoder, envs ...paxos.Envelope) {
	t.Helper()
	frame, err := codec.AppendFrame(nil, alice, bob, envs)
	require.NoError(t, err)
	from, to, got, err := d.Decode(frame)
	require.NoError(t, err)
	require.Equal(t, alice, from)
	require.Equal(t, bob, to)
	require.Equal(t, len(envs), len(got))
	for i := range envs {
		require.Equal(t, envs[i], got[i])
	}
}

func TestEveryMessageRoundTrips(t *testing.T) {
	sources := map[string]func() source{
		"every field": func() source { return &distinct{} },
		"highest":     func() source { return highest{} },
		"lowest":      func() source { return lowest{} },
	}
	for name, s := range sources {
		for _, b := range bodies {
			t.Run(fmt.Sprintf("%s/%s", name, reflect.TypeOf(b).Name()), func(t *testing.T) {
				requireRoundTrip(t, new(codec.Decoder), envelope(filled(t, s(), b)))
			})
		}
	}
}

// TestRandomBatchesRoundTrip sends batches of random messages with changing
// contexts through one decoder.
func TestRandomBatchesRoundTrip(t *testing.T) {
	r := random{rand.New(rand.NewSource(1))}
	var d codec.Decoder
	for range 3000 {
		var envs []paxos.Envelope
		for range r.Intn(8) {
			env := envelope(filled(t, r, bodies[r.Intn(len(bodies))]))
			env.Cluster = paxos.ClusterID(r.Intn(2))
			env.Epoch = paxos.Epoch(r.Intn(3))
			envs = append(envs, env)
		}
		requireRoundTrip(t, &d, envs...)
	}
}

// TestManyIdentities exceeds the bounds at which the tables of identities change their
// form, then checks that the next, small frame is right again.
func TestManyIdentities(t *testing.T) {
	var d codec.Decoder
	for _, n := range []int{1, 14, 15, 16, 17, 100, 5000, 3} {
		var envs []paxos.Envelope
		for i := range 2 * n {
			p := paxos.NodeID{Name: fmt.Sprintf("n%d", i%n), Incarnation: uint64(i % 7)}
			envs = append(envs, envelope(paxos.Accepted{Key: "k", Ballot: paxos.Ballot{Counter: 1, Proposer: p}}))
		}
		requireRoundTrip(t, &d, envs...)
	}
}

// TestIdentityIsWrittenOnce counts the bytes: another message by the same proposer needs
// no name, cluster or epoch.
func TestIdentityIsWrittenOnce(t *testing.T) {
	env := envelope(paxos.Prepare{Key: "key", Ballot: paxos.Ballot{Counter: 5, Proposer: alice}})
	one, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{env})
	require.NoError(t, err)
	two, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{env, env})
	require.NoError(t, err)
	require.Equal(t, 1+1+3+1+1+1+2, len(two)-len(one)) // tag, key, counter, proposer, no entry, over nothing
}

func TestAppendFramePreservesPrefix(t *testing.T) {
	envs := []paxos.Envelope{envelope(paxos.ConfigRequest{})}
	frame, err := codec.AppendFrame([]byte("before"), alice, bob, envs)
	require.NoError(t, err)
	require.Equal(t, "before", string(frame[:6]))
	_, _, got, err := new(codec.Decoder).Decode(frame[6:])
	require.NoError(t, err)
	require.Equal(t, envs, got)
}

// TestEmptyListIsNil checks that an empty list and nil have the same form, and that only the reader
// takes it for nil: others may use the entry while it is written.
func TestEmptyListIsNil(t *testing.T) {
	sent := &paxos.Entry{Ties: []paxos.Tie{}}
	frame, err := codec.AppendFrame(nil, alice, bob, []paxos.Envelope{envelope(paxos.Accept{Key: "k", Entry: sent})})
	require.NoError(t, err)
	require.NotNil(t, sent.Ties)
	_, _, got, err := new(codec.Decoder).Decode(frame)
	require.NoError(t, err)
	require.Nil(t, got[0].Body.(paxos.Accept).Entry.Ties)
}
