// Package docs_test holds the pages to what there is: links lead somewhere, Go compiles,
// commands exist, and sessions go as they are shown.
package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const root = ".."

// pages are those of the whole repository, by their path from its root.
func pages(t *testing.T) map[string]string {
	all := make(map[string]string)
	for _, pattern := range []string{"*.md", "docs/*.md", "clients/*/*.md"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, files, pattern)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			name, err := filepath.Rel(root, file)
			require.NoError(t, err)
			all[filepath.ToSlash(name)] = string(text)
		}
	}
	return all
}

// block is code on a page.
type block struct {
	page string
	code string
}

var fence = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")

// blocks are those of a language, without the pages of the clients: package tests runs theirs.
func blocks(t *testing.T, language string) (all []block) {
	for page, text := range pages(t) {
		if strings.HasPrefix(page, "clients/") {
			continue
		}
		for _, m := range fence.FindAllStringSubmatch(text, -1) {
			if m[1] == language {
				all = append(all, block{page, m[2]})
			}
		}
	}
	require.NotEmpty(t, all)
	return all
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
)

func TestLinksResolve(t *testing.T) {
	all := pages(t)
	for page, text := range all {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = filepath.ToSlash(filepath.Join(filepath.Dir(page), file))
			}
			_, err := os.Stat(filepath.Join(root, target))
			require.NoError(t, err, "%s links to %s", page, m[1])
			if anchor != "" {
				require.Contains(t, anchors(all[target]), anchor, "%s links to %s", page, m[1])
			}
		}
	}
}

// anchors are the names that GitHub gives to the headings of a page.
func anchors(text string) (names []string) {
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		name := regexp.MustCompile(`[^\w\- ]`).ReplaceAllString(strings.ToLower(m[1]), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	return names
}

// The Elixir examples of the README are excerpts of the client's guide, which package tests runs.
func TestReadmeElixirExamplesComeFromTheGuide(t *testing.T) {
	all := pages(t)
	found := 0
	for _, m := range fence.FindAllStringSubmatch(all["README.md"], -1) {
		if m[1] == "elixir" {
			require.Contains(t, all["clients/elixir/README.md"], m[2])
			found++
		}
	}
	require.Positive(t, found)
}
