package release

import (
	"regexp"
	"slices"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

// group matches the directory that the releases up to 0.6 lack in the path of an internal package.
var group = regexp.MustCompile(`\binternal/(serve|entities|store|node|base)/`)

// inOwnLayout translates the paths in a text from the working tree to the release.
func (r Release) inOwnLayout(text string) string {
	if !slices.Contains(Between(V01, V06), r.Version) {
		return text
	}
	return group.ReplaceAllString(text, "internal/")
}

func (r Release) editsInOwnLayout(edits []overlay.Edit) (translated []overlay.Edit) {
	for _, e := range edits {
		translated = append(translated, overlay.Edit{
			File: r.inOwnLayout(e.File), Old: r.inOwnLayout(e.Old), New: r.inOwnLayout(e.New),
		})
	}
	return translated
}
