package manual_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	all := pages(t)
	listed := linksOf(index, all[index])
	for page := range all {
		if strings.Contains(page, "/") && page != index && !slices.Contains(listed, target{file: page}) {
			t.Errorf("%s does not list %s", index, page)
		}
	}
}

// The internal pages may name releases too, because they explain the code for mixed clusters.
func TestUsersPagesNameNoRelease(t *testing.T) {
	release := regexp.MustCompile(`(?i)\breleases?\s+0\.\d`)
	for page, text := range pages(t) {
		switch {
		case page == "docs/operating/upgrading.md":
			require.Regexp(t, release, text)
		case page == "CHANGELOG.md", page == "CONTRIBUTING.md", strings.HasPrefix(page, "docs/internals/"):
		default:
			require.Empty(t, release.FindString(text), "%s: move this to the page on upgrading", page)
		}
	}
}

// The text that the benchmark generates is exempt, because its length depends on the machine.
func TestProseFits100Columns(t *testing.T) {
	generated := regexp.MustCompile(`(?s)<!--bench:.*?<!--/bench-->`)
	// This matches table rows, images, link definitions, and lines with one word or code span.
	unbreakable := regexp.MustCompile("^(\\||!\\[|\\[.*\\]: | *(`[^`]*`)?\\S*$)")
	for page, text := range pages(t) {
		if page == "docs/internals/benchmarks.md" {
			continue
		}
		for line := range strings.SplitSeq(generated.ReplaceAllString(fence.ReplaceAllString(text, ""), ""), "\n") {
			if utf8.RuneCountInString(line) > 100 && !unbreakable.MatchString(line) {
				t.Errorf("%s: wrap this line at 100 columns: %s", page, line)
			}
		}
	}
}
