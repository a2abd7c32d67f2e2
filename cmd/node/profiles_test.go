package main

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

func TestProfilesNeedTheirFlag(t *testing.T) {
	require.Nil(t, profileHandler(config.Web{}))
	require.HTTPSuccess(t, profileHandler(config.Web{Pprof: true}).ServeHTTP, http.MethodGet, "/debug/pprof/heap", nil)
}
