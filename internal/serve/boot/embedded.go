package boot

import (
	"github.com/ergo-services/ergo/gen"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/serve/web/metrics"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Embedded returns the driver.Options.OnStart that gives each store of a program's own node the
// discovery and the metrics of Node. Both arguments may be nil.
func Embedded(discoverer discover.Discoverer, registry prometheus.Registerer) func(gen.Process, *driver.Options) func() error {
	return func(service gen.Process, o *driver.Options) func() error {
		var peers *discovery
		if discoverer != nil {
			peers = newDiscovery(nil, discoverer, o) // the driver dials o.Join
		}
		return func() error {
			s, err := bucket.OfProcess(service)
			if err != nil {
				return err
			}
			registerMetrics(s, registry)
			if peers == nil {
				return nil
			}
			if wire, ok := service.Env(dist.EnvKey).(*dist.Wire); ok {
				return peers.start(s, wire)
			}
			return peers.start(s, newStockLinks(s))
		}
	}
}

// registerMetrics adds the metrics of a store to r, unless r is nil. They replace those of an
// earlier store. A rejected metric is no error, because a new release can add one that conflicts
// with a label of the program.
func registerMetrics(s *bucket.Store, r prometheus.Registerer) {
	if r == nil {
		return
	}
	if rejected, err := metrics.Register(r, web.MetricsOf(s)); err != nil {
		s.Driver.Logger().Warn("the Registry has rejected metrics, so they are missing there; "+
			"rename the label or the metric of your program that conflicts", "metrics", rejected, "err", err)
	}
}
