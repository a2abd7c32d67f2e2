package report

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

func TestReportHasTheFirstHostsByKind(t *testing.T) {
	var all hostKeys
	for i := maxHosts + 4; i >= 0; i-- {
		all = append(all, hostKey{Host: entitykey.Host{Kind: etf.Atom(fmt.Sprintf("kind%04d", i))}})
	}
	kept, omitted := all.first()
	require.Len(t, kept, maxHosts)
	require.Equal(t, 5, omitted)
	require.Equal(t, etf.Atom("kind0000"), kept[0].Kind)
}
