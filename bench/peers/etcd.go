package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
)

// An etcdNode is an embedded etcd server with etcd's in-process client.
type etcdNode struct {
	server *embed.Etcd
	client *clientv3.Client
}

// etcdSettings follows etcd's tuning guide: the defaults on a local network, and otherwise a
// heartbeat interval of one round trip and an election timeout of ten. The method in
// docs/performance.md states these settings.
func etcdSettings(s seat) *embed.Config {
	config := embed.NewConfig()
	if s.RTT > 0 {
		config.TickMs = uint(s.RTT.Milliseconds())
		config.ElectionMs = 10 * config.TickMs
	}
	return config
}

func startEtcd(ctx context.Context, s seat) (node, error) {
	config := etcdSettings(s)
	config.Dir, config.LogLevel = s.Dir, "error"
	config.EnableGRPCGateway = true       // as in the etcd command
	config.CompactionBatchLimit = 100_000 // only Rewrite compacts, and nothing is timed meanwhile
	config.QuotaBackendBytes = 8 << 30    // the storage scenarios come close to the default
	at := func(i int, port string) url.URL { return url.URL{Scheme: "http", Host: s.Hosts[i] + port} }
	peers, clients := []url.URL{at(s.Number, peerPort)}, []url.URL{at(s.Number, requestPort)}
	config.ListenPeerUrls, config.AdvertisePeerUrls = peers, peers
	config.ListenClientUrls, config.AdvertiseClientUrls = clients, clients
	var members []string
	for i := range s.Hosts {
		if !s.hasNode(i) {
			continue
		}
		u := at(i, peerPort)
		members = append(members, fmt.Sprintf("node%d=%s", i, u.String()))
	}
	config.Name, config.InitialCluster = fmt.Sprintf("node%d", s.Number), strings.Join(members, ",")
	if s.Joins {
		config.ClusterState = embed.ClusterStateFlagExisting
	}
	server, err := embed.StartEtcd(config)
	if err != nil {
		return nil, err
	}
	select {
	case <-server.Server.ReadyNotify():
		return &etcdNode{server, v3client.New(server.Server)}, nil
	case <-ctx.Done():
		return nil, errors.New("etcd does not become ready")
	}
}

func (n *etcdNode) Put(ctx context.Context, key, value string) (string, error) {
	return n.put(ctx, key, value)
}

func (n *etcdNode) put(ctx context.Context, key, value string, options ...clientv3.OpOption) (string, error) {
	done, err := n.client.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, value, options...)).Else(clientv3.OpGet(key)).Commit()
	if err != nil || done.Succeeded {
		return value, err
	}
	return string(done.Responses[0].GetResponseRange().Kvs[0].Value), nil
}

// Tie grants a lease.
func (n *etcdNode) Tie(ctx context.Context) (putFunc, error) {
	lease, err := n.client.Grant(ctx, 3600)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, key, value string) (string, error) {
		return n.put(ctx, key, value, clientv3.WithLease(lease.ID))
	}, nil
}

// Crowd attaches the keys to one lease, which is kept alive while this process runs. Its TTL is two
// seconds, etcd's minimum.
func (n *etcdNode) Crowd(ctx context.Context, keys int, value string) error {
	lease, err := n.client.Grant(ctx, 1)
	if err != nil {
		return err
	}
	alive, err := n.client.KeepAlive(ctx, lease.ID)
	if err != nil {
		return err
	}
	go func() {
		for range alive {
		}
	}()
	return n.putAll(ctx, keys, crowdKey, value, clientv3.WithLease(lease.ID))
}

// putAll puts many keys with one value, in as few transactions as possible.
func (n *etcdNode) putAll(ctx context.Context, keys int, key func(int) string, value string, options ...clientv3.OpOption) error {
	const batch = 100 // etcd allows 128 operations per transaction
	for first := 0; first < keys; first += batch {
		var puts []clientv3.Op
		for k := first; k < min(first+batch, keys); k++ {
			puts = append(puts, clientv3.OpPut(key(k), value, options...))
		}
		if _, err := n.client.Txn(ctx).Then(puts...).Commit(); err != nil {
			return err
		}
	}
	return nil
}

// Crowded checks only one key, because all keys of a lease are deleted atomically.
func (n *etcdNode) Crowded(ctx context.Context) (bool, error) {
	found, err := n.client.Get(ctx, crowdKey(0), clientv3.WithSerializable(), clientv3.WithCountOnly())
	return err == nil && found.Count > 0, err
}

func (n *etcdNode) Hold(ctx context.Context, key, value string) (string, error) {
	return n.Put(ctx, key, value)
}

func (n *etcdNode) Create(ctx context.Context, key, value string) (func() error, error) {
	return createByHold(ctx, n, key, value)
}

func (n *etcdNode) Erase(ctx context.Context, key string) error {
	_, err := n.client.Delete(ctx, key)
	return err
}

func (n *etcdNode) Get(ctx context.Context, key string) (string, error) { return n.read(ctx, key) }

func (n *etcdNode) Local(ctx context.Context, key string) (string, error) {
	return n.read(ctx, key, clientv3.WithSerializable())
}

func (n *etcdNode) read(ctx context.Context, key string, options ...clientv3.OpOption) (string, error) {
	found, err := n.client.Get(ctx, key, options...)
	if err != nil || len(found.Kvs) == 0 {
		return "", err
	}
	return string(found.Kvs[0].Value), nil
}

func (n *etcdNode) Leads() bool { return n.server.Server.Leader() == n.server.Server.MemberID() }
