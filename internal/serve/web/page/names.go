package page

import (
	"slices"
	"strings"
)

// maxNameLength is the length above which a display name loses the leading words that all names
// share. An IPv4 address fits.
const maxNameLength = 15

// Names returns a short, distinct display name for each node: the part before the @ if that is
// unique, otherwise the host or both parts, without the domain that all hosts share.
func Names(nodes []string) map[string]string {
	alike := make(map[string]int) // how many nodes have the same part before the @
	for _, n := range nodes {
		name, _, _ := strings.Cut(n, "@")
		alike[name]++
	}
	domain := domainOf(nodes)
	short := make([]string, len(nodes))
	for i, n := range nodes {
		name, host, _ := strings.Cut(strings.TrimSuffix(n, domain), "@")
		switch {
		case alike[name] == 1:
			short[i] = name
		case len(alike) == 1:
			short[i] = host
		default:
			short[i] = name + "@" + host
		}
	}
	trimCommonWords(short)
	names := make(map[string]string, len(nodes))
	for i, n := range nodes {
		names[n] = short[i]
	}
	return names
}

// domainOf returns the domain suffix that all hosts share, with its leading dot; "" for IP
// addresses.
func domainOf(nodes []string) string {
	var end string
	for i, n := range nodes {
		_, host, _ := strings.Cut(n, "@")
		if i == 0 {
			end = host
		}
		for !strings.HasSuffix(host, end) {
			end = end[1:]
		}
	}
	dot := strings.Index(end, ".")
	if dot < 0 || strings.Trim(end, ".0123456789") == "" {
		return ""
	}
	return end[dot:]
}

// trimCommonWords removes the common first word from all names, repeatedly, while any name is too
// long.
func trimCommonWords(names []string) {
	for slices.ContainsFunc(names, func(n string) bool { return len(n) > maxNameLength }) {
		word := names[0][:strings.IndexAny(names[0], "-_.:@")+1]
		if word == "" || slices.ContainsFunc(names, func(n string) bool { return len(n) <= len(word) || !strings.HasPrefix(n, word) }) {
			return
		}
		for i := range names {
			names[i] = names[i][len(word):]
		}
	}
}
