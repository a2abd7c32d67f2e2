package entity_test

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
)

func TestEntitiesOfRolledBackVersionAreStrandedUntilItReturns(t *testing.T) {
	t.Parallel()
	actor := &alarmCounter{alarm: func(*gen.ServerProcess) error { return nil }}
	f := startWith(t, 2, entity.Kind{Actor: actor, Remember: true}, paxoskvtest.Options{})
	due := entitykey.Alarm{At: 5, Wake: 5, Token: 1}
	for id, owner := range map[string]etf.Atom{"alarm": entitykey.Idle, "both": entitykey.Wanted, "remembered": entitykey.Wanted} {
		c := entitykey.Content{State: rawTerm(t, "1"), Meta: entitykey.Meta{Version: 1}}
		if id != "remembered" {
			c.Alarm = due
		}
		_, err := f.Store(0).Set(t.Context(), f.key(id), c.Value(owner))
		require.NoError(t, err)
	}
	f.host(0, f.Kind)
	f.awaitMetric(0, "entities_stranded", 3)
	f.log.await(t, `version=1 hint="start a host with that version`)

	f.Version = 1
	f.host(1, f.Kind)
	f.awaitMetric(1, "entity_alarms_total", 2)
	f.awaitMetric(0, "entities_stranded", 0)
}

func TestAlarmIsStrandedOnHostWithoutHandler(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{Actor: new(counter)}, paxoskvtest.Options{})
	f.putSleeper("due", time.Now().Add(-time.Hour))
	f.putSleeper("later", time.Now().Add(time.Hour))
	_, err := f.Store(0).Set(t.Context(), entitykey.IndexKey(etf.Atom(f.Name)), entitykey.Complete)
	require.NoError(t, err)
	host := f.host(0, f.Kind)
	f.awaitMetric(0, "entities_stranded", 1)
	f.log.await(t, `id=due version=0 hint="deploy the alarm handler`)
	require.NoError(t, host.Exit("shutdown"))
	f.awaitMetric(0, "entities_stranded", 0)
}

func TestMemberCountsAlarmsOfKindWithoutHost(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{Actor: new(counter)}, paxoskvtest.Options{})
	host := f.host(0, f.Kind)
	f.awaitHosts(0, 1)
	f.call(0, "without alarm", add)
	f.putSleeper("due", time.Now().Add(-time.Hour))
	f.putSleeper("later", time.Now().Add(time.Hour))
	require.NoError(t, host.Exit("shutdown"))
	f.awaitMetric(0, "entities_unhosted", 2)
}
