package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/boot"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// node is a running node.
type node struct {
	*bucket.Store
	wire *dist.Wire
}

// errNameTaken is returned by startNode if another node has the name. "node _" then tries the next
// number.
var errNameTaken = errors.New("a node with this name is already running")

// startNode starts a node with its store and its adminServer, and returns when the node accepts
// requests. It is the only place where the program starts a store.
func startNode(ctx context.Context, cfg config.Config, log *slog.Logger) (*node, error) {
	links, err := wireOptions(cfg, log)
	if err != nil {
		return nil, err
	}
	on, wire, err := boot.Node(ctx, cfg.Name, boot.Options{DataDir: cfg.DataDir, Links: links, Join: cfg.Join, Discover: cfg.Discover,
		Plaintext: cfg.Plaintext, Application: actors.Standalone(cfg.Buckets, cfg.Emptiable),
		Store: driver.Options{Size: cfg.Size, Limits: cfg.Limits, Logger: log, IgnoreRefusals: cfg.IgnoreRefusals,
			NoBootstrap: cfg.NoBootstrap, Standby: cfg.Standby, NoSeat: cfg.NoSeat, HandoverTimeout: cfg.HandoverTimeout,
			ScrubInterval: cfg.ScrubInterval, Guesses: cfg.Guesses},
		HTTP: cfg.Web.Addr, Token: cfg.Web.Token, WriteToken: cfg.Web.WriteToken, AccessFile: cfg.Web.AccessFile,
		PageToken: cfg.Web.PageToken, Certificate: web.KeyPair{Cert: cfg.Web.Cert, Key: cfg.Web.Key}, Profiles: profileHandler(cfg.Web)})
	if errors.Is(err, dist.ErrNameTaken) {
		return nil, fmt.Errorf("%w: %s; nodes on one machine need different names before the @", errNameTaken, cfg.Name)
	} else if errors.Is(err, dist.ErrPlaintext) || errors.Is(err, web.ErrUnencrypted) {
		return nil, fmt.Errorf("%w: %w", config.ErrUsage, err)
	} else if err != nil {
		return nil, err
	}
	err = paxoskv.Default().WaitForBucket(ctx)
	if err == nil {
		_, err = on.Node().Spawn(adminServerName, gen.ProcessOptions{}, &adminServer{node: on.Node(), wire: wire})
	}
	if err != nil {
		on.Stop()
		return nil, err
	}
	if !cfg.NoEPMD && !cfg.Routed {
		announce(on.Name(), wire.Port(), on.Driver.Ended())
	}
	return &node{on, wire}, nil
}

// wireOptions returns the distribution options of a node. A node with static routes does not
// register with EPMD. If a launcher started it, the launcher has registered it, and it uses EPMD
// only to find other nodes.
func wireOptions(cfg config.Config, log *slog.Logger) (o dist.Options, err error) {
	o = dist.Options{Cookie: cfg.Cookie, FormerCookies: cfg.FormerCookies, AllowNodes: cfg.Allow, AllowFile: cfg.AllowFile,
		Log: log, Listen: cfg.ListenAddress()}
	o.EPMD.Port, o.EPMD.Fixed = epmd.Port(), cfg.NoEPMD
	if cfg.Routed {
		o.EPMD.Off, o.EPMD.Unlisted = !cfg.Child, true
	}
	o.Addresses = make(map[string]string)
	for name, port := range cfg.Ports {
		o.Addresses[name] = net.JoinHostPort(doctor.Host(name), strconv.Itoa(port))
	}
	o.TLS, err = loadTLS(cfg.TLS)
	return o, err
}

// loadTLS loads the TLS configuration. It returns nil if no files are given.
func loadTLS(files config.TLS) (*tls.Config, error) {
	if files == (config.TLS{}) {
		return nil, nil
	}
	return dist.LoadTLS(files.Cert, files.Key, files.CA)
}
