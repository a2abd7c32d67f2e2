package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

func TestStatusPageURLFollowsTLS(t *testing.T) {
	cfg := config.Config{Web: config.Web{Nodes: []string{":8080"}}}
	require.Contains(t, statusPageNotice(cfg), " http://localhost:8080")
	cfg.TLS = config.TLS{Cert: "node.pem", Key: "node.key", CA: "ca.pem"}
	cfg.Web.Nodes[0] = "10.0.0.1:80"
	require.Contains(t, statusPageNotice(cfg), " https://10.0.0.1:80")
	for _, here := range []string{"127.0.0.1:80", "localhost:80", "[::1]:80"} {
		cfg.Web.Nodes[0] = here
		require.Contains(t, statusPageNotice(cfg), " http://"+here, "it is not encrypted there")
	}
}
