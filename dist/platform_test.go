package dist

import (
	"errors"
	"strconv"
	"testing"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
)

// The test is not parallel, so no other test reads wordBits meanwhile.
func TestStartRefuses32BitSystem(t *testing.T) {
	wordBits = 32
	defer func() { wordBits = strconv.IntSize }()
	_, err := StartNode("small@127.0.0.1", "secret", node.Options{System: node.System{DisableAnonMetrics: true}})
	require.ErrorIs(t, err, errors.ErrUnsupported)
	require.ErrorContains(t, err, "use a 64-bit build")
}
