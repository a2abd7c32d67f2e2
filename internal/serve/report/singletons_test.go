package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/coord"
)

func TestSingletonsOfAReportAreBounded(t *testing.T) {
	var keys singletonKeys
	for i := range 3 * maxSingletons {
		keys.add(storedKey(t, coord.SingletonKey(fmt.Sprint(i, strings.Repeat("w", 2000)))))
	}
	keys.add(storedKey(t, etf.Tuple{etf.Atom("job"), 1}))
	locks, omitted := keys.first()
	require.Len(t, locks, maxSingletons)
	require.Equal(t, 2*maxSingletons, omitted)
	require.Len(t, []rune(locks[0].name), maxTermRunes+1)
}
