// Package placement is the rule of docs/internals/entities.md for the host of an entity, for the
// checkers.
package placement

import (
	"crypto/md5"
	"slices"
	"strings"
)

// Host returns the node on which an entity belongs.
func Host(nodes []string, id string) string {
	return slices.MaxFunc(nodes, func(a, b string) int { return strings.Compare(score(a, id), score(b, id)) })
}

func score(node, id string) string {
	sum := md5.Sum([]byte(node + "\x00" + id))
	return string(sum[:])
}
