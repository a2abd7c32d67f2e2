package hosting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFindWaitsBrieflyForSupervisedHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, h, began := new(registry), &Host{spec: spec{label: "orders"}}, time.Now()
		require.Nil(t, r.find("orders"))
		require.Zero(t, time.Since(began))

		r.update(func() { r.supervised = []string{"orders"} })
		time.AfterFunc(restartTimeout/2, func() { r.add(h) })
		require.Same(t, h, r.find("orders"))
		r.remove(h)
		require.Nil(t, r.find("orders"))
	})
}
