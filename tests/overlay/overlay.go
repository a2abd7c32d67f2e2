// Package overlay changes sources for one build: the compiler reads edited copies instead of
// the real files (go build -overlay). So code needs no switches for faults that tests plant.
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

// GoRoot begins the path of a file of Go itself. Others are in the folder that Write gets.
const GoRoot = "GOROOT/"

// Write edits files of a folder. It writes the copies into temp, and returns the list of them
// for the compiler's flag -overlay.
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
				return "", fmt.Errorf("the text to edit is %d times in %s: %s", n, e.File, e.Old)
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

// Read returns what Write replaces: the edited copy of each file.
func Read(list string) (edited map[string]string, err error) {
	b, err := os.ReadFile(list)
	if err != nil {
		return nil, err
	}
	var o struct{ Replace map[string]string }
	err = json.Unmarshal(b, &o)
	return o.Replace, err
}

// Test runs go test in a folder with edits of files there, on one processor. It says whether
// the tests pass, and returns what they print. If they cannot run, that is an error.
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
