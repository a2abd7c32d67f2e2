package page_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

type idle struct{ gen.Server }

// After a spare has replaced a member, the page shows that, the singletons, and the errors of
// failing work. Kinds, ids, errors and names stay text.
func TestStatusPageExplainsStuckWork(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	const markup = "<img src=x onerror=pwned=1>"
	c := apptest.ClusterWith(t, 4, paxoskvtest.Options{Store: app.Options{Size: 3}})
	nodes := []int{0, 1, 2, 3}
	isSpare := func(i int) bool { return !slices.Contains(c.Store(0).Cluster().Seats, c.Node(i).Name()) }
	spare := slices.IndexFunc(nodes, isSpare)
	members := slices.DeleteFunc(nodes, isSpare)
	viewed, hosting, dead := members[0], members[1], members[2]
	c.Stop(dead)

	updates := &entity.Type[int]{Kind: entity.Kind{Name: "updates"},
		Alarm: func(*int, *entity.Context) error { return errors.New("image is missing " + markup + "\x1b\u202e\n") }}
	mail := &entity.Type[int]{Kind: entity.Kind{Name: markup}, Repeatable: true}
	send := entity.Handle(mail, "send", func(*int, *entity.Context, int) (int, error) { return 0, errors.New("relay is down\xff") })
	begin := entity.Handle(updates, "begin", func(_ *int, c *entity.Context, _ int) (int, error) {
		c.SetAlarm(c.Now())
		send.Post(c, "ops", 0)
		return 0, nil
	})
	singleton := func(name any) gen.SupervisorChildSpec {
		return sup.Singleton(name, func(uint64) gen.SupervisorChildSpec { return gen.SupervisorChildSpec{Child: &idle{}} })
	}
	supervise(t, c, hosting, updates.Host(), mail.Host(), singleton(etf.Atom("scheduler")), singleton([]byte(markup+"\xff\n")))
	_, err := begin(apptest.Context(t), c.Node(hosting), markup+"\xff", 0)
	require.NoError(t, err)

	b, host := openPageOf(t, c.Store(viewed)), fmt.Sprint("node", hosting)
	const id, alarmError = `"` + markup + `\xff"`, `image is missing ` + markup + `\x1b\u202e\n`
	b.shows("#placements tr", "scheduler"+host)
	b.is("document.querySelectorAll('#placements tbody tr').length === 2")
	b.shows("#kinds .problem", "1 failing alarm", "id "+id, "the last on "+host, alarmError, "1 failing message", `id "ops"`, "relay is down")
	b.shows("#findings .warning", "alarms of updates keep failing, such as that of "+id, alarmError, "entity updates --retry",
		"messages to "+markup+" keep failing")
	b.shows("#events li", "updates "+id, "alarm failed in attempt", "singleton scheduler", "runs on "+host, "message send posted")
	b.is("!/paxos_kv_|requests to/.test(document.querySelector('main').innerText)")
	replaced := fmt.Sprintf("node%d replaced node%d", spare, dead)
	b.shows("#replacement", replaced, " ago")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img')")
	for _, size := range [][2]int64{{390, 1800}, {900, 1200}, {1440, 1100}} {
		require.NoError(t, chromedp.Do(b.ctx, chromedp.EmulateViewport(size[0], size[1]), prefer("light")))
		b.awaitFrame()
		b.is("document.documentElement.scrollWidth <= innerWidth")
		b.picture(fmt.Sprintf("stuck-%d.png", size[0]))
	}
	require.Empty(t, b.console())
}
