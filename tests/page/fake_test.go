package page_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/internal/serve/web/page"
)

// serve serves the page with a cluster of these nodes, of which the first three have seats. It says
// what a node would, so that a test can look at the page with names that no machine here has.
func serve(t *testing.T, nodes []string, keys ...string) (url string) {
	files := http.NewServeMux()
	files.Handle("/", http.FileServer(http.Dir("../../internal/serve/web/page/static")))
	files.HandleFunc("/live", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for { // the same keys again, as another member would tell them
			fmt.Fprintf(w, "event: state\ndata: %s\n\n", text(state(nodes)))
			fmt.Fprintf(w, "event: keys\ndata: %s\n\n", text(changes(nodes, keys)))
			w.(http.Flusher).Flush()
			select {
			case <-r.Context().Done():
				return
			case <-time.After(time.Second):
			}
		}
	})
	files.HandleFunc("/rights", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
	files.HandleFunc("/list", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, text(object{"keys": changes(nodes, keys)}))
	})
	files.HandleFunc("/key", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, text(held(nodes, r.FormValue("term"))))
	})
	s := httptest.NewServer(files)
	t.Cleanup(s.Close)
	t.Cleanup(s.CloseClientConnections)
	return s.URL
}

type object = map[string]any

func text(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

func ago(d time.Duration) int64 { return time.Now().Add(-d).UnixMilli() }

// state has one node that is lost, the last one.
func state(nodes []string) object {
	all, lost := []object{}, nodes[len(nodes)-1]
	for i, n := range nodes {
		node := object{"name": n, "seat": i < 3, "state": "votes", "merged": 1, "lacks": []string{lost}, "tied": 123456,
			"disk": true, "sync": 12345, "since": ago(59 * time.Minute),
			"scrubs": object{"completed": ago(time.Duration(i+1) * 24 * time.Hour), "running": i == 0, "percent": 42,
				"incidents": i, "repaired": 1234 * i, "unrepaired": 0}}
		if i >= 3 {
			node["state"] = "spare"
		}
		if n == lost {
			node["state"], node["lacks"] = "away", []string{}
		}
		all = append(all, node)
	}
	columns := make([][]int, 59)
	for i := range columns {
		columns[i] = []int{0, 0, 0, 0, 1, 5 + i%7, 20, 30, 9, 3, 1 + i%2}
	}
	s := object{"now": time.Now().UnixMilli(), "self": nodes[0], "cluster": "2zkr7hh1k5zh1", "epoch": 2, "size": 3, "quorum": true,
		"nodes": all, "names": page.Names(nodes), "marks": []object{{"at": ago(4 * time.Minute), "text": lost + " lost"}},
		"clients": []object{{"name": "shop_production@ip-10-0-103-17.eu-central-1.compute.internal", "connections": 2, "tied": 123456},
			{"name": "mail@10.0.3.18", "connections": 1, "tied": 0}}, "moreClients": 1234,
		"kinds": kinds(nodes), "moreHosts": 1234,
		"singletons": []object{{"name": hard[0], "node": "shop_production@ip-10-0-103-17.eu-central-1.compute.internal"}}, "moreSingletons": 1234,
		"replacement": object{"epoch": 2, "old": []string{"kv@ip-10-0-103-18.eu-central-1.compute.internal"}, "new": nodes[:1], "at": ago(time.Hour)},
		"buckets":     []object{{"name": "PaxosKV", "value": 2}, {"name": "a_bucket_with_a_long_name", "value": 1234567}},
		"findings": []object{{"level": "warning", "text": lost + " is not running: connection refused at 10.0.3.17:9100; it is a member",
			"advice": "Start " + lost + " again under the same name"}},
		"bounds": []int{10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000, 20000, 50000, 100000, 1000000, 10000000}}
	for _, flow := range []string{"puts", "gets", "syncs"} {
		s[flow] = object{"rate": 12345, "failed": 12, "p50": 512, "p99": 45678, "column": columns[0]}
		s[flow+"Past"] = columns
	}
	return s
}

// kinds has one kind with every problem, and one whose activity is unknown.
func kinds(nodes []string) []object {
	large, unknown := object{"value": 1234567, "partial": true}, object{"value": 0, "partial": true}
	stuck := object{"pending": 12345678, "overdue": 1234567, "overdueMs": 90000, "failing": 1000, "failingMs": 90000,
		"oldest": object{"id": hard[0]}, "failed": object{"id": hard[1], "error": hard[0], "failures": 1234, "node": nodes[0]}}
	return []object{
		{"name": "Elixir.Shop.Checkout.AbandonedCartReminder", "hosts": []object{{"node": nodes[0]}, {"node": nodes[1], "draining": true, "unknown": true}},
			"running": large, "requests": large, "failed": large, "failures": 12345678, "recentFailures": 1234567, "stranded": 12345,
			"messages": stuck, "alarms": stuck,
			"oldest": object{"id": hard[0], "method": "send_the_second_reminder", "node": nodes[0], "ageMs": 35000}},
		{"name": "accounts", "more": 30, "messages": object{}, "alarms": object{}, "hosts": []object{{"node": "shop_production@ip-10-0-103-17.eu-central-1.compute.internal", "unknown": true}},
			"running": unknown, "requests": unknown, "failed": unknown},
	}
}

// changes are of these keys, the latest first, and of others before.
func changes(nodes, keys []string) []object {
	for len(keys) < 60 {
		keys = append(keys, fmt.Sprintf("{user,%d}", len(keys)))
	}
	cs := []object{}
	for i, k := range slices.Backward(keys) { // the oldest first
		c := object{"kind": "chosen", "at": ago(time.Duration(10+i) * time.Second), "bucket": "PaxosKV", "key": k, "whole": i%3 > 0,
			"value": k, "by": nodes[0], "rev": fmt.Sprint(i), "why": []object{{"text": "while "}, {"node": nodes[1]}, {"text": " runs"}}}
		if i%2 == 1 {
			c["kind"], c["value"], c["bucket"] = "erased", "", "a_bucket_with_a_long_name"
			c["why"] = []object{{"text": "its process "}, {"term": "<0.1007.0>"}, {"text": " on "}, {"node": nodes[1]}, {"text": " ended"}}
		}
		cs = append(cs, c)
	}
	return cs
}

func held(nodes []string, key string) object {
	members, ballot := []object{}, object{"counter": "1797511858341000", "node": nodes[0]}
	for i, n := range nodes[:3] {
		members = append(members, object{"node": n, "answered": i < 2, "promised": ballot, "accepted": ballot, "holds": "the value", "ties": "suspect"})
	}
	return object{"answers": []object{{"bucket": "a_bucket_with_a_long_name", "value": key, "rev": ballot,
		"ties": [][]object{{{"text": "node "}, {"node": nodes[1]}}}, "members": members}}}
}
