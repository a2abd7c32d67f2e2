// Package overlay applies source edits to a single build (go build -overlay), so that mutation
// tests need no switches in production code.
package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Edit replaces text that must occur exactly once in a file. If Old is empty, New is the whole
// file.
type Edit = struct{ File, Old, New string }

// GoRoot is the path prefix for files of the Go distribution. Other relative paths start at the
// directory passed to Write.
const GoRoot = "GOROOT/"

// Write applies edits to copies of files in dir. It stores the copies in temp and returns the file
// to pass to -overlay.
func Write(temp, dir string, edits []Edit) (list string, err error) {
	edited, err := apply(dir, edits)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for path, text := range edited {
		replace[path] = filepath.Join(temp, fmt.Sprintf("edit%d.go", len(replace)))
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

// apply returns the text of each edited file, by absolute path.
func apply(dir string, edits []Edit) (edited map[string]string, err error) {
	edited = map[string]string{}
	for _, e := range edits {
		path, err := resolve(dir, e.File)
		if err != nil {
			return nil, err
		}
		if e.Old == "" {
			edited[path] = e.New
			continue
		}
		text, ok := edited[path]
		if !ok {
			source, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(source)
		}
		if n := strings.Count(text, e.Old); n != 1 {
			return nil, fmt.Errorf("the text to replace occurs %d times in %s, want once: %s", n, e.File, e.Old)
		}
		edited[path] = strings.Replace(text, e.Old, e.New, 1)
	}
	return edited, nil
}

// resolve returns the absolute path of an edit's file.
func resolve(dir, file string) (string, error) {
	if filepath.IsAbs(file) {
		return file, nil
	}
	if file, ok := strings.CutPrefix(file, GoRoot); ok {
		goRoot, err := exec.Command("go", "env", "GOROOT").Output()
		if err != nil {
			return "", fmt.Errorf("go env GOROOT: %w", err)
		}
		return filepath.Join(strings.TrimSpace(string(goRoot)), file), nil
	}
	return filepath.Abs(filepath.Join(dir, file))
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

// BuildTest builds the tests of a package of dir with the edits applied. It returns the program,
// which it stores in temp.
func BuildTest(temp, dir, pkg string, edits []Edit) (program string, err error) {
	list, err := Write(temp, dir, edits)
	if err != nil {
		return "", err
	}
	program = filepath.Join(temp, "mutant.test")
	// Without debug information and with a larger heap, compiling takes a fifth less time.
	cmd := exec.Command("go", "test", "-c", "-o", program, "-overlay", list,
		"-vet=off", "-ldflags=-w", "-gcflags=./...=-dwarf=false", "./"+pkg)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=800")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the tests of %s: %w: %s", pkg, err, out)
	}
	return program, nil
}
