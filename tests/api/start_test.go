package api_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestStartKeepsKeysAcrossRestart(t *testing.T) {
	ctx, dir := apptest.Context(t), t.TempDir()
	start := func() *paxoskv.Store {
		kv, err := paxoskv.Start(ctx, "start@127.0.0.1", paxoskv.Size(1), paxoskv.Cookie("secret"),
			paxoskv.DataDir(dir), paxoskv.Limits{Value: 100})
		require.NoError(t, err)
		return kv
	}
	kv := start()
	first, err := kv.Put(ctx, "k", 7)
	require.NoError(t, err)
	_, err = kv.Put(ctx, "long", make([]byte, 101))
	require.ErrorIs(t, err, paxoskv.ErrTooLarge)
	require.NoError(t, kv.Close())
	<-kv.Done()

	kv = start()
	defer kv.Close()
	again, err := kv.Get(ctx, "k")
	require.NoError(t, err)
	require.Equal(t, first.Rev, again.Rev)
	_, err = paxoskv.Start(ctx, "start@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("secret"))
	require.ErrorContains(t, err, "taken")
}

// startUntilErrorHas starts a node that gets no quorum, with a timeout that doubles until the error
// contains text. Start reports the connection attempts that have failed by then.
func startUntilErrorHas(t *testing.T, text, name string, opts ...paxoskv.StartOption) error {
	t.Helper()
	for timeout := 500 * time.Millisecond; ; timeout *= 2 {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := paxoskv.Start(ctx, name, opts...)
		cancel()
		require.Error(t, err)
		if strings.Contains(err.Error(), text) || timeout > expect.Timeout/4 {
			require.ErrorContains(t, err, text)
			return err
		}
	}
}

func TestStartErrorNamesUnreachablePeers(t *testing.T) {
	address := fmt.Sprint("b@127.0.0.1:", ports.One(t))
	err := startUntilErrorHas(t, "connection refused; c@127.0.0.1: ", "a@127.0.0.1", paxoskv.Join(address, "c@127.0.0.1"),
		paxoskv.InMemory(), paxoskv.Cookie("secret"))
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "1 of 3 nodes")
	require.ErrorContains(t, err, "b@127.0.0.1: ")
	require.ErrorIs(t, paxoskv.Default().Err(), paxoskv.ErrClosed, "the node does not stay")
}

// This applies to every way of starting a store.
func TestInvalidOptionsFailImmediately(t *testing.T) {
	for name, c := range map[string]struct {
		option paxoskv.StartOption
		app    gen.ApplicationBehavior
		want   error
	}{
		"size": {paxoskv.Size(-1), app.New(app.Options{Size: -1, InMemory: true}), paxoskv.ErrRefused},
		"default bucket that can be emptied": {paxoskv.EmptiableBuckets(bucket.DefaultBucket),
			app.NewWith(app.Options{InMemory: true}, map[string]sup.BucketOptions{bucket.DefaultBucket: {Emptiable: true}}), paxoskv.ErrRefused},
		"limits":                {paxoskv.Limits{Key: -1}, app.New(app.Options{InMemory: true, Limits: paxoskv.Limits{Key: -1}}), driver.ErrLimits},
		"bucket without a name": {paxoskv.Buckets(""), app.NewWith(app.Options{InMemory: true}, map[string]sup.BucketOptions{"": {}}), nil},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := paxoskv.Start(apptest.Context(t), "start@127.0.0.1", paxoskv.Cookie("secret"), paxoskv.DataDir(t.TempDir()), c.option)
			require.Error(t, err)
			_, other := apptest.TryNode(t, c.app)
			require.Error(t, other)
			if c.want != nil {
				require.ErrorIs(t, err, c.want)
				require.ErrorIs(t, other, c.want)
			}
		})
	}
}

// The error has the context's cause, and the next start can open the data directory.
func TestStartCanBeCanceledAtAnyPoint(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for d := time.Duration(0); ; d += 25 * time.Millisecond {
		ctx, cancel := context.WithTimeout(context.Background(), d)
		kv, err := paxoskv.Start(ctx, "start@127.0.0.1", paxoskv.Size(1), paxoskv.Cookie("secret"), paxoskv.DataDir(dir))
		cancel()
		if err == nil {
			require.NoError(t, kv.Close())
			return
		}
		require.ErrorIs(t, err, context.DeadlineExceeded)
	}
}

func TestKeysAndInfoReportEntries(t *testing.T) {
	n := apptest.Store(t)
	ctx := apptest.Context(t)
	owner := apptest.Spawn(t, n)
	keys := func() map[any]any {
		all := make(map[any]any)
		for e, err := range paxoskv.Keys(ctx) {
			require.NoError(t, err)
			all[e.Key] = e.Value
		}
		return all
	}
	require.Empty(t, keys())
	_, err := paxoskv.Put(ctx, "a", 1)
	require.NoError(t, err)
	b, err := paxoskv.Put(ctx, etf.Atom("b"), 2, paxoskv.TiedToPID(owner.Self()))
	require.NoError(t, err)
	require.Equal(t, map[any]any{"a": 1, etf.Atom("b"): 2}, keys())

	info, err := paxoskv.Info(ctx, etf.Atom("b"))
	require.NoError(t, err)
	b.Created = false
	require.Equal(t, b, info.Entry)
	require.Len(t, info.Members, 1)
	m := info.Members[0]
	require.Equal(t, paxoskv.MemberInfo{Node: n.Name(), Answered: true, Promised: m.Promised, Accepted: b.Rev, Rev: b.Rev, Ties: "holds"}, m)

	owner.Kill()
	expect.Eventually(t, "it is erased", func() bool { return len(keys()) == 1 })
	info, err = paxoskv.Info(ctx, etf.Atom("b"))
	require.NoError(t, err)
	require.Zero(t, info.Rev)
	require.Equal(t, etf.Atom("b"), info.Key)
}

func TestRevRoundTripsAsText(t *testing.T) {
	rev := paxoskv.Rev{Token: 1797492000000000, Node: "a.b#c@10.0.0.1", Incarnation: 1 << 60}
	text, err := json.Marshal(map[string]paxoskv.Rev{"rev": rev})
	require.NoError(t, err)
	require.Equal(t, `{"rev":"1797492000000000.a.b#c@10.0.0.1#`+"8rc4kbdvss1s"+`"}`, string(text))
	var back map[string]paxoskv.Rev
	require.NoError(t, json.Unmarshal(text, &back))
	require.Equal(t, rev, back["rev"])
	for _, bad := range []string{"", "1", "1.a", "x.a#1", "1.a#-"} {
		require.Error(t, new(paxoskv.Rev).UnmarshalText([]byte(bad)), bad)
	}
}

// Nodes discover the other members through one seed. The list may include the node's own name, so
// that all nodes can share it.
func TestOneSeedIsEnoughToJoin(t *testing.T) {
	nodes := []struct{ name, join, cookie string }{ // cookies as files have them
		{"a@127.0.0.1", "a@127.0.0.1", "secret"}, {"b@127.0.0.1", "a@127.0.0.1", "secret\r\n"}, {"c@127.0.0.1", "a@127.0.0.1, c@127.0.0.1,", "secret\n"}}
	for _, kv := range apptest.Stores(t, 3, func(i int) (*paxoskv.Store, error) {
		return paxoskv.Start(apptest.Context(t), nodes[i].name, paxoskv.Join(nodes[i].join), paxoskv.InMemory(), paxoskv.Cookie(nodes[i].cookie))
	}) {
		expect.Eventually(t, "it sees all", func() bool { return len(kv.Cluster().Nodes) == 3 })
	}
}

// until cancels a context when a log line contains the given text.
type until struct {
	words string
	end   context.CancelFunc
}

func (u until) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(u.words)) {
		u.end()
	}
	return len(line), nil
}

// A node joins a peer that has another cookie and may have the cluster's data. Although it could
// bootstrap, it does not without IgnoreRefusals, and its log and Start's error give the cause.
func TestRejectedHandshakeBlocksBootstrap(t *testing.T) {
	start := func(ctx context.Context, name, cookie string, opts ...paxoskv.StartOption) error {
		kv, err := paxoskv.Start(ctx, name, append(opts, paxoskv.InMemory(), paxoskv.Cookie(cookie), paxoskv.Size(1))...)
		if err == nil {
			t.Cleanup(func() { kv.Close() })
		}
		return err
	}
	require.NoError(t, start(apptest.Context(t), "holds@127.0.0.1", "secret"))
	join := paxoskv.Join("holds@127.0.0.1")
	ctx, cancel := context.WithCancel(apptest.Context(t))
	log := slog.New(slog.NewTextHandler(until{"the cluster's data\" peer=holds@127.0.0.1", cancel}, nil))
	err := start(ctx, "fresh@127.0.0.1", "another", join, paxoskv.Logger(log))
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	require.ErrorContains(t, err, "cluster's data: holds@127.0.0.1")
	require.ErrorContains(t, err, dist.ErrCookie.Error())
	require.ErrorContains(t, err, "paxoskv.IgnoreRefusals")
	require.NoError(t, start(apptest.Context(t), "willing@127.0.0.1", "another", join, paxoskv.IgnoreRefusals()))
}

func TestTLSNodesWithFixedPortsAcceptOnlyEachOther(t *testing.T) {
	t.Parallel()
	authority := certs.New(t)
	dir := authority.Issue(t.TempDir(), authority)
	secure, err := dist.LoadTLS(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), filepath.Join(dir, "ca.pem"))
	require.NoError(t, err)
	free := ports.Free(t, 2)
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", free[i]) }
	all := discover.Static{{Name: "tls1@127.0.0.1", Address: address(0)}, {Name: "tls2@127.0.0.1", Address: address(1)}}
	log := new(spawn.Logs)
	options := []paxoskv.StartOption{paxoskv.Size(2), paxoskv.Cookie("secret"), paxoskv.Discover(all), paxoskv.TLS(secure),
		paxoskv.NoEPMD(), storetest.LongSilence(), paxoskv.InMemory(),
		paxoskv.Allow("tls*@127.0.0.1, tls*@127.0.0.2\n"), paxoskv.Logger(slog.New(slog.NewTextHandler(log, nil)))}
	stores := apptest.Stores(t, 2, func(i int) (*paxoskv.Store, error) {
		return paxoskv.Start(apptest.Context(t), all[i].Name, append(options[:len(options):len(options)], paxoskv.Listen(all[i].Address))...)
	})
	_, err = stores[0].Put(apptest.Context(t), "k", "v")
	require.NoError(t, err)
	e, err := stores[1].Get(apptest.Context(t), "k")
	require.NoError(t, err)
	require.Equal(t, "v", e.Value)
	expect.Eventually(t, "the configuration is logged", func() bool { return strings.Contains(log.String(), "2 of 2 seats") })

	conn, err := tls.Dial("tcp", address(0), secure)
	require.NoError(t, err, "the port is encrypted")
	require.NoError(t, conn.Close())

	err = startUntilErrorHas(t, "tls1@127.0.0.1: ", "other@127.0.0.1", append(options[:7:7], paxoskv.Allow("*"), storetest.ListenOnFreePort(t))...)
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
}

// A node that may have lost a vote waits for the other members, and keeps its files as they are.
func TestStartNamesDamageOfDirectory(t *testing.T) {
	ctx, dir := apptest.Context(t), t.TempDir()
	const name = "start@127.0.0.1"
	options := []paxoskv.StartOption{paxoskv.Size(1), paxoskv.Cookie("secret"), paxoskv.DataDir(dir)}
	kv, err := paxoskv.Start(ctx, name, options...)
	require.NoError(t, err)
	for _, value := range []string{"the original", "a later commit"} {
		_, err = kv.Put(ctx, value, value)
		require.NoError(t, err)
	}
	require.NoError(t, kv.Close())
	path := seglog.FirstSegment(filepath.Join(dir, disk.FileName))
	intact, err := os.ReadFile(path)
	require.NoError(t, err)
	damaged := bytes.ReplaceAll(intact, []byte("original"), []byte("modified"))
	require.NoError(t, os.WriteFile(path, damaged, 0o600))

	err = startUntilErrorHas(t, "damaged", name, options...)
	require.ErrorIs(t, err, paxoskv.ErrNoQuorum)
	found, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, bytes.Equal(damaged, found), "the node has changed its segment")

	require.NoError(t, os.WriteFile(path, intact, 0o600))
	kv, err = paxoskv.Start(ctx, name, options...)
	require.NoError(t, err, "the failed start has kept the directory or the name")
	require.NoError(t, kv.Close())
}
