// Package manual_test checks the manual against the product: links resolve, Go examples compile,
// commands exist, and console sessions print what the pages show. To have an example
// checked, put it in a fenced block with the language go, sh or console.
package manual_test

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const root = "../.."

// repositoryFiles returns the path of every file from the root, except in buildDirectories.
func repositoryFiles(t *testing.T) (names []string) {
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			names = append(names, name)
		case slices.Contains(buildDirectories, d.Name()):
			return fs.SkipDir
		}
		return nil
	}))
	return names
}

// pages returns the text of every Markdown file in the repository, by its path from the root.
func pages(t *testing.T) map[string]string {
	all := make(map[string]string)
	for _, name := range repositoryFiles(t) {
		if path.Ext(name) == ".md" {
			text, err := os.ReadFile(filepath.Join(root, name))
			require.NoError(t, err)
			all[name] = string(text)
		}
	}
	require.Contains(t, all, "README.md")
	return all
}

// buildDirectories are filled by tools, and may contain copies of pages or the pages of
// dependencies.
var buildDirectories = []string{".git", ".bin", "bin", "_build", "deps"}

// block is code on a page.
type block struct {
	page string
	code string
}

var fence = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")

// blocks returns the code blocks in a language. It skips the clients' pages, whose examples package
// tests runs.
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
	link        = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN_\- ]`)
)

// Every relative link leads to a file, and its anchor to a heading of that page.
func TestLinksResolve(t *testing.T) {
	all := pages(t)
	for page, text := range all {
		for _, l := range linksOf(page, text) {
			if _, err := os.Stat(filepath.Join(root, l.file)); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, l.file)
			} else if l.anchor != "" && !slices.Contains(anchors(all[l.file]), l.anchor) {
				t.Errorf("%s links to %s#%s, which is none of %v", page, l.file, l.anchor, anchors(all[l.file]))
			}
		}
	}
}

var goFile = regexp.MustCompile("`(?:\\.\\./)*([\\w/]+\\.go)`")

// The maps of the code name files by the end of their paths.
func TestNamedSourceFilesExist(t *testing.T) {
	paths, all := repositoryFiles(t), pages(t)
	for _, page := range append([]string{"docs/internals/protocol.md", "docs/internals/testing.md", "CONTRIBUTING.md"}, codeMaps...) {
		named := goFile.FindAllStringSubmatch(all[page], -1)
		require.NotEmpty(t, named, page)
		for _, m := range named {
			if !slices.ContainsFunc(paths, func(p string) bool { return strings.HasSuffix("/"+p, "/"+m[1]) }) {
				t.Errorf("%s names %s, which does not exist", page, m[1])
			}
		}
	}
}

// target is the destination of a relative link. file is a path from the root.
type target struct{ file, anchor string }

// linksOf returns the relative links of a page, including those of images.
func linksOf(page, text string) (links []target) {
	for _, m := range link.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
		file, anchor, _ := strings.Cut(m[1], "#")
		switch {
		case strings.Contains(file, "://"):
		case file == "":
			links = append(links, target{page, anchor})
		default:
			links = append(links, target{path.Join(path.Dir(page), file), anchor})
		}
	}
	return links
}

// anchors returns the names that GitHub gives to the headings of a page. A comment in a code block
// is not a heading.
func anchors(text string) (names []string) {
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
		names = append(names, anchorOf(m[1]))
	}
	return names
}

func anchorOf(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

// The adapters are separate modules, so TestGoExamplesCompile cannot import them.
func TestAdapterExamplesComeFromPackageDocs(t *testing.T) {
	examples := fence.FindAllStringSubmatch(pages(t)["adapters/README.md"], -1)
	require.Len(t, examples, 2)
	for i, adapter := range []string{"cronkv", "certmagickv"} {
		source, err := os.ReadFile(filepath.Join(root, "adapters", adapter, adapter+".go"))
		require.NoError(t, err)
		_, call, _ := strings.Cut(examples[i][2], "= ")
		require.Contains(t, call, adapter+".")
		require.Contains(t, string(source), call)
	}
}
