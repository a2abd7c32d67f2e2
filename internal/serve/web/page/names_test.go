package page

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesKeepOnlyDistinctParts(t *testing.T) {
	for names, want := range map[string]string{
		"":                                "",
		"node1@127.0.0.1":                 "node1",
		"node1@127.0.0.1 node2@127.0.0.1": "node1 node2",
		"kv@kv-0.kv.production.svc.cluster.local kv@kv-1.kv.production.svc.cluster.local":            "kv-0 kv-1",
		"kv-0@10.0.3.17 kv-1@10.0.4.17 kv-2@10.0.3.2":                                                "kv-0 kv-1 kv-2",
		"kv-0@10.0.3.17 kv-1@10.0.4.17 kv-0@10.0.5.17":                                               "kv-0@10.0.3.17 kv-1 kv-0@10.0.5.17", // one was replaced
		"kv@10.0.3.17 kv@10.0.4.17":                                                                  "10.0.3.17 10.0.4.17",
		"kv@192.168.100.117 kv@192.168.100.118":                                                      "192.168.100.117 192.168.100.118",
		"kv@fd00:10:244:1::17 kv@fd00:10:244:2::17":                                                  "10:244:1::17 10:244:2::17",
		"kv@host-a kv@host-b":                                                                        "host-a host-b",
		"kv@host-a.example.com kv@host-b.example.com kv@example.com":                                 "host-a.example host-b.example example",
		"kv@db.eu.example.com kv@db.us.example.com":                                                  "db.eu db.us",
		"a@h1 b@h1 a@h2 b@h2":                                                                        "a@h1 b@h1 a@h2 b@h2",
		"a@h1.lan a@h2.lan c@h2.lan":                                                                 "a@h1 a@h2 c",
		"kv@shop-production-paxoskv-0.kv.svc kv@shop-production-paxoskv-1.kv.svc":                    "paxoskv-0 paxoskv-1",
		"kv@ip-10-0-3-17.eu-central-1.compute.internal kv@ip-10-0-4-2.eu-central-1.compute.internal": "ip-10-0-3-17 ip-10-0-4-2",
		"averyveryverylongname-1@h averyveryverylongname-@h":                                         "averyveryverylongname-1 averyveryverylongname-",
		"ü@höst-ä ü@höst-ö":                                                                          "höst-ä höst-ö",
	} {
		nodes := strings.Fields(names)
		got := Names(nodes)
		var short []string
		different := make(map[string]bool)
		for _, n := range nodes {
			short = append(short, got[n])
			different[got[n]] = true
		}
		require.Equal(t, want, strings.Join(short, " "))
		require.Len(t, different, len(nodes), names)
	}
}
