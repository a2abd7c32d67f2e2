package manual_test

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// citation matches the path of a file in the manual, with an optional quoted heading before it
	// or an anchor after it.
	citation = regexp.MustCompile(`(?:"([A-Z][^"\\\n]*)\\?" in )?\b(docs/[\w/-]+\.[a-z]+)(?:#([\w-]+))?`)
	// computedCitation matches a citation with a formatting verb, which cannot be checked.
	computedCitation = regexp.MustCompile(`%[qsv]\\?"? in docs/|docs/[\w/.#-]*%[sv]`)
	// quotedPage matches the path of any page after a quote, outside a comment.
	quotedPage = regexp.MustCompile("(?m)^[^/\"`\n]*[\"`].*?([\\w/.-]+\\.md)\\b")
	// commentBreak matches a line break inside a comment.
	commentBreak = regexp.MustCompile(`\n\s*(//|%+|#) +`)
	// stringBreak matches the joint of two string literals.
	stringBreak = regexp.MustCompile("[\"`]\\s*\\+\\s*[\"`]")
	// sectionNumber matches the start of the anchor of a numbered heading.
	sectionNumber = regexp.MustCompile(`^\d+-`)
)

// archivedManual returns the directory into which .ci/release has written the pages of an archive.
func archivedManual(t *testing.T) string {
	dir := t.TempDir()
	out, err := exec.Command(filepath.Join(root, ".ci/release-pages"), dir, "main").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return dir
}

// brokenCitations returns the citations in a source file whose file or heading the archive lacks.
// The strings of the product must cite no page outside the manual either.
func brokenCitations(archive, source string, isProduct bool) (broken []string) {
	if isProduct && strings.Contains(source, ".md") {
		for _, m := range quotedPage.FindAllStringSubmatch(source, -1) {
			if !strings.Contains(m[1], "docs/") {
				broken = append(broken, m[1])
			}
		}
	}
	if !strings.Contains(source, "docs/") {
		return broken
	}
	source = stringBreak.ReplaceAllString(commentBreak.ReplaceAllString(source, " "), "")
	broken = append(broken, computedCitation.FindAllString(source, -1)...)
	for _, m := range citation.FindAllStringSubmatch(source, -1) {
		text, err := os.ReadFile(filepath.Join(archive, m[2]))
		anchor := anchorOf(m[1]) + m[3]
		isCited := func(a string) bool { return a == anchor || sectionNumber.ReplaceAllString(a, "") == anchor }
		if err != nil || anchor != "" && !slices.ContainsFunc(anchors(string(text)), isCited) {
			broken = append(broken, m[0])
		}
	}
	return broken
}

// The pages and headings that help texts, messages, alerts and comments name are in the archive.
func TestCitedPagesAreInArchive(t *testing.T) {
	t.Parallel()
	archive := archivedManual(t)

	t.Run("sources", func(t *testing.T) {
		extensions := []string{".go", ".erl", ".hrl", ".ex", ".js", ".html", ".json", ".yml", ".yaml", ".service", ".env"}
		for _, file := range repositoryFiles(t) {
			// The tests of releases read the pages of those releases.
			if !slices.Contains(extensions, path.Ext(file)) || strings.HasPrefix(file, "tests/releases/") || file == "tests/manual/citations_test.go" {
				continue
			}
			source, err := os.ReadFile(filepath.Join(root, file))
			require.NoError(t, err)
			isTool := strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "tests/") || strings.HasPrefix(file, "bench/")
			for _, cited := range brokenCitations(archive, string(source), path.Ext(file) == ".go" && !isTool) {
				t.Errorf("%s cites %s, which is not in the release archive; cite a page in docs, with a constant path and heading", file, cited)
			}
		}
	})

	t.Run("broken examples", func(t *testing.T) {
		require.Empty(t, brokenCitations(archive, `f("see \"Sizes\" in docs/reference/limits.md, or docs/reference/limits.md#sizes")`, true))
		for _, source := range []string{
			`f("see docs/reference/gone.md")`,
			`f("see docs/monitoring/gone.yml")`,
			`f("see docs/reference/limits.md#gone")`,
			`f("see \"Gone, too\" in " + "docs/reference/limits.md")`,
			`f("see %q in docs/reference/limits.md", heading)`,
			`f("see clients/erlang/README.md")`,
		} {
			require.Len(t, brokenCitations(archive, source, true), 1, source)
		}
	})
}
