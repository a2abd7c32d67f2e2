// Package overlay applies source edits to a single build (go build -overlay), so that mutation tests need no switches
// in production code.
package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Edit replaces text that must occur exactly once in a file. If Old is empty, the file is
// created.
type Edit = struct{ File, Old, New string }

// GoRoot is the path prefix for files of the Go distribution. Other paths are relative to the directory passed to
// Write.
const GoRoot = "GOROOT/"

// Write applies edits to copies of files in dir. It stores the copies in temp and returns the file to pass to
// -overlay.
func Write(temp, dir string, edits []Edit) (list string, err error) {
	dir, err = filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for i, e := range edits {
		path := filepath.Join(dir, e.File)
		if file, ok := strings.CutPrefix(e.File, GoRoot); ok {
			gos, err := exec.Command("go", "env", "GOROOT").Output()
			if err != nil {
				return "", fmt.Errorf("go env GOROOT: %w", err)
			}
			path = filepath.Join(strings.TrimSpace(string(gos)), file)
		}
		text := e.New
		if e.Old != "" {
			from := path
			if earlier := replace[path]; earlier != "" {
				from = earlier
			}
			source, err := os.ReadFile(from)
			if err != nil {
				return "", err
			}
			if n := strings.Count(string(source), e.Old); n != 1 {
				return "", fmt.Errorf("the text to replace occurs %d times in %s, want once: %s", n, e.File, e.Old)
			}
			text = strings.Replace(string(source), e.Old, e.New, 1)
		}
		replace[path] = filepath.Join(temp, fmt.Sprintf("edit%d.go", i))
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	b, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	list = filepath.Join(temp, "overlay.json")
	return list, os.WriteFile(list, b, 0o600)
}

// Read parses a file from Write and returns the path of each edited copy, by original path.
func Read(list string) (edited map[string]string, err error) {
	b, err := os.ReadFile(list)
	if err != nil {
		return nil, err
	}
	var o struct{ Replace map[string]string }
	err = json.Unmarshal(b, &o)
	return o.Replace, err
}

// Test runs go test in dir with the edits applied, on one CPU. It returns whether the tests passed, and their output.
// It returns an error if they did not build or none ran.
func Test(temp, dir string, edits []Edit, args ...string) (passed bool, out string, err error) {
	list, err := Write(temp, dir, edits)
	if err != nil {
		return false, "", err
	}
	cmd := exec.Command("go", append([]string{"test", "-vet=off", "-ldflags=-w", "-count=1", "-overlay", list}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=800")
	b, err := cmd.CombinedOutput()
	out = string(b)
	for _, marker := range []string{"[build failed]", "[setup failed]", "no tests to run"} {
		if strings.Contains(out, marker) {
			return false, out, fmt.Errorf("the tests did not run: %s", out)
		}
	}
	return err == nil, out, nil
}
