package codec_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var update = flag.Bool("update", false, "rewrite the golden files; do this only before the version is released")

// requireGolden compares a text with a file in testdata.
func requireGolden(t *testing.T, file, text string) {
	file = filepath.Join("testdata", file)
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), text)
}

// TestGoldenFrames pins the format. If it fails, nodes of different releases no longer
// understand each other: the change needs a new Version. The file has a line for each body, and
// one for a frame with all of them: a name and the frame in hex.
func TestGoldenFrames(t *testing.T) {
	requireGoldenFrames(t, "", fmt.Sprintf("v%d.golden", codec.Version))
}

// Each capability that has messages pins them in a file of its own. So a new message that lacks a
// capability fails TestGoldenFrames.
func TestGoldenFramesOfExtensions(t *testing.T) {
	for _, b := range bodies {
		if c := paxos.Requires(b); c != "" {
			require.Contains(t, paxos.Supported(), c)
			requireGoldenFrames(t, c, fmt.Sprintf("v%d-%s.golden", codec.Version, c))
		}
	}
}

// requireGoldenFrames compares the frames of the messages that require a capability with a file.
func requireGoldenFrames(t *testing.T, c paxos.Capability, file string) {
	var text strings.Builder
	add := func(name string, envs ...paxos.Envelope) {
		frame, err := codec.AppendFrame(nil, alice, bob, envs)
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s %x\n", name, frame)
		requireRoundTrip(t, new(codec.Decoder), envs...)
	}
	var all []paxos.Envelope
	for _, b := range bodies {
		if paxos.Requires(b) != c {
			continue
		}
		env := envelope(filled(t, &distinct{}, b))
		add(reflect.TypeOf(b).Name(), env)
		all = append(all, env)
	}
	add("all", all...)
	requireGolden(t, file, text.String())
}
