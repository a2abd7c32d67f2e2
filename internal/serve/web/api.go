package web

import (
	_ "embed"
	"net/http"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/web/health"
)

// openapi is the OpenAPI description of the JSON API. A test validates real responses against it.
//
//go:embed openapi.json
var openapi []byte

// serveAPI registers the routes under /v1 that only read.
func (s *service) serveAPI(m router) {
	m.Handle("GET /v1/openapi.json", accepting(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(openapi) // the client may have disconnected
	})))
	m.Handle("GET /v1/status", s.describingCluster(s.statusHandler(statusBody), s.statusHandler(statusWithoutKeys)))
	m.Handle("GET /v1/cluster", accepting(s.reporting(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, clusterOf(report.Of(s.store)))
	}))))
	m.Handle("GET /v1/key", s.route(serveKey, "key", "bucket", "raw", "stale"))
	m.Handle("GET /v1/keys", s.route(serveKeys, "bucket", "prefix", "limit", "after", "sorted", "start_after"))
}

// statusHandler returns the handler of /v1/status, which responds with a part of the report.
func (s *service) statusHandler(body func(status.Report) status.Report) http.Handler {
	return accepting(s.reporting(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, body(report.Current(s.store)))
	})))
}

// cluster is the response of /v1/cluster: this node's view of the cluster.
type cluster struct {
	ID     string `json:"id"`
	Epoch  uint64 `json:"epoch"`
	Size   int    `json:"size"`
	Quorum bool   `json:"quorum"`
	// Reason is why there is no quorum.
	Reason string `json:"reason"`
	Nodes  []node `json:"nodes"`
}

// node is a member, a peer that runs the store, or a peer that this node fails to connect to.
type node struct {
	Name      string `json:"name"`
	Seat      bool   `json:"seat"`
	Connected bool   `json:"connected"`
	Trouble   string `json:"trouble"`
}

func clusterOf(r status.Report) cluster {
	c := cluster{ID: r.Cluster, Epoch: r.Epoch, Size: r.Size, Quorum: r.Quorum}
	if !r.Quorum {
		c.Reason = r.WithoutQuorum()
	}
	c.Nodes = append(c.Nodes, node{Name: r.Node, Seat: r.Member(), Connected: true})
	for _, p := range r.Peers {
		if seat := r.IsSeated(p.Node); seat || p.Store || p.Trouble != "" {
			c.Nodes = append(c.Nodes, node{Name: p.Node, Seat: seat, Connected: p.Connected, Trouble: p.Trouble})
		}
	}
	for _, s := range r.Seats {
		if _, known := r.Peer(s.Node); !known && s.Node != r.Node {
			c.Nodes = append(c.Nodes, node{Name: s.Node, Seat: true})
		}
	}
	return c
}

// statusBody omits the fields that the schema of /v1/status does not have. Over HTTP, the metrics
// and /readyz?verbose have most of their content. The log, the doctor or the status page show the
// rest.
func statusBody(r status.Report) status.Report {
	r.Files, r.OlderSeeds, r.DeclinesBootstrap = nil, nil, false
	r.WithheldAdvice, r.WithoutState, r.NeedsDisk = "", nil, false
	r.Budgets, r.Sessions, r.UnknownBuckets, r.Unhosted, r.Backlogs = nil, nil, nil, nil, nil
	r.Scrubs, r.Damage = status.Scrubs{}, status.Damage{}
	r.DescribesWork, r.Alarms, r.Counting = false, nil, false
	r.Singletons, r.MoreSingletons, r.FailingSingletons, r.Replacement = nil, 0, nil, status.Replacement{}
	r.VacatesSeats, r.Seats = false, slices.Clone(r.Seats)
	for i := range r.Seats {
		r.Seats[i].Vacated = false // its incarnation is 0
	}
	return r
}

// statusWithoutKeys is statusBody without the fields that can have parts of keys.
func statusWithoutKeys(r status.Report) status.Report {
	r.Usage.Prefixes = nil
	if r.Failed != "" {
		r.Failed = health.HiddenCause
	}
	return statusBody(r)
}
