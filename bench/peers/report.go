package main

import (
	"embed"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"
)

// The report is benchmarks.md, two charts, and the parts of performance.md and README.md that are
// between markers.

//go:embed *.tmpl
var templateFiles embed.FS

var templates = template.Must(template.ParseFS(templateFiles, "*.tmpl"))

// A summary has the results of a run, and its conditions.
type summary struct {
	Rounds      int
	Each        string
	Listed      int  // the number of keys among which the listings find ten
	Mbit        uint // the bandwidth limit of the membership scenarios; 0 if there is none
	Environment environment
	Load        string // the number of busy CPUs before the run
	Busy        bool
	Missing     string // why network namespaces are unavailable; empty if they are available
	most        time.Duration
	results     *results
}

// The paths of the pages and the charts, relative to the directory of the manual.
const (
	readmeFile      = "../README.md"
	performanceFile = "performance.md"
	benchmarksFile  = "internals/benchmarks.md"
	latencyFile     = "images/performance.svg"
	outageFile      = "images/outage.svg"
)

// write writes the report into dir, the directory of the manual.
func (s summary) write(dir string) error {
	benchmarks, err := s.render("benchmarks.md.tmpl")
	if err != nil {
		return err
	}
	performance, err := s.refresh(filepath.Join(dir, performanceFile), "")
	if err != nil {
		return err
	}
	readme, err := s.refresh(filepath.Join(dir, readmeFile), "")
	if err != nil {
		return err
	}
	for name, text := range map[string]string{benchmarksFile: benchmarks, performanceFile: performance, readmeFile: readme,
		latencyFile: latencyChart(s.results), outageFile: outageChart(s.results)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// writeParts rewrites only the marked parts and the sections of Tables whose names have a prefix,
// so that the results of other runs stay.
func (s summary) writeParts(dir, prefix string) error {
	for _, name := range []string{benchmarksFile, performanceFile, readmeFile} {
		file := filepath.Join(dir, name)
		text, err := s.refresh(file, prefix)
		if name == benchmarksFile {
			text = s.refreshSections(text, prefix)
		}
		if err == nil {
			err = os.WriteFile(file, []byte(text), 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// refreshSections replaces the sections of a page that have new results, and whose titles have a
// prefix. It inserts those that the page lacks before the entities, which follow all of them.
func (s summary) refreshSections(page, prefix string) string {
	const heading = "\n## "
	sections := strings.Split(page, heading)
	find := func(title string) int {
		return slices.IndexFunc(sections, func(old string) bool { return strings.HasPrefix(old, title+"\n") })
	}
	for _, measured := range strings.Split(s.Tables(), heading)[1:] {
		title, _, _ := strings.Cut(measured, "\n")
		if !strings.HasPrefix(title, prefix) {
			continue
		}
		if i := find(title); i >= 0 {
			sections[i] = measured
		} else if i := find("Entities"); i >= 0 {
			sections = slices.Insert(sections, i, measured)
		}
	}
	return strings.Join(sections, heading)
}

// Part returns a generated part with its markers.
func (s summary) Part(name string) (string, error) {
	body, err := s.render(name)
	return fmt.Sprintf("<!--bench:%s-->\n%s\n\n<!--/bench-->", name, strings.TrimSpace(body)), err
}

func (s summary) render(name string) (string, error) {
	var b strings.Builder
	err := templates.ExecuteTemplate(&b, name, s)
	return b.String(), err
}

// generated matches a part of a page that is generated from the template with the name in its
// marker.
var generated = regexp.MustCompile(`(?s)<!--bench:(\w+)-->\n.*?<!--/bench-->`)

// refresh returns the text of a page, after rendering the generated parts whose names have a
// prefix.
func (s summary) refresh(file, prefix string) (string, error) {
	page, err := os.ReadFile(file)
	text := generated.ReplaceAllStringFunc(string(page), func(part string) string {
		name := generated.FindStringSubmatch(part)[1]
		if !strings.HasPrefix(name, prefix) {
			return part
		}
		part, failure := s.Part(name)
		if failure != nil {
			err = failure
		}
		return part
	})
	return text, err
}

// Most returns the timeout for bulk name registration, and for the erasure of a killed node's keys.
func (s summary) Most() time.Duration { return s.most }

// figure formats a result, or returns a dash if it was not measured.
func (s summary) figure(store string, of scenario, metric int) string {
	if len(s.results.of(store, of)) == 0 {
		return "–"
	}
	return short(s.results.value(store, of, metric))
}

// compared returns the stores that the summary and the charts show.
func (r *results) compared() (some []contender) {
	for _, c := range r.stores {
		if c.name != baselineName && c.start != nil {
			some = append(some, c)
		}
	}
	return some
}

// outage formats an outage in milliseconds. Zero means not measured.
func outage(milliseconds float64) string {
	switch {
	case milliseconds == 0:
		return "–"
	case milliseconds >= ms(maxOutage):
		return fmt.Sprintf("over %.0f", ms(maxOutage))
	}
	return short(milliseconds)
}

// short formats v with three digits, or fewer if it is very small.
func short(v float64) string {
	switch {
	case v == 0:
		return "0"
	case v >= 1e6:
		return short(v/1e6) + "M"
	case v >= 1e4:
		return short(v/1e3) + "k"
	}
	digits := 2 - int(math.Floor(math.Log10(v)))
	return fmt.Sprintf("%.*f", min(max(digits, 0), 3), v)
}
