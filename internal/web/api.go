package web

import (
	_ "embed"
	"encoding/json"
	"net/http"
	"reflect"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/report"
	"github.com/paxoskv/paxoskv/internal/status"
)

// openapi is the OpenAPI description of the JSON API. A test validates real responses against it.
//
//go:embed openapi.json
var openapi []byte

func serveAPI(m *http.ServeMux, s *bucket.Store) {
	m.HandleFunc("GET /v1/openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(openapi) // the client may have disconnected
	})
	m.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, report.Of(s))
	})
	m.HandleFunc("GET /v1/cluster", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, clusterOf(report.Of(s)))
	})
	m.Handle("GET /v1/key", serveKey(s))
	m.Handle("GET /v1/keys", serveKeys(s))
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
		if _, seat := r.Seat(p.Node); seat || p.Store || p.Trouble != "" {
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

// writeJSON writes v as an uncacheable JSON response with the given status code.
func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	full := reflect.New(reflect.TypeOf(v)).Elem()
	full.Set(reflect.ValueOf(v))
	replaceNilSlices(full)
	_ = json.NewEncoder(w).Encode(full.Interface()) // the client may have disconnected
}

// replaceNilSlices recursively replaces nil slices with empty ones, so that they encode as [] instead of null.
func replaceNilSlices(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			replaceNilSlices(v.Field(i))
		}
	case reflect.Slice:
		if v.IsNil() {
			v.Set(reflect.MakeSlice(v.Type(), 0, 0))
		}
		for i := range v.Len() {
			replaceNilSlices(v.Index(i))
		}
	}
}
