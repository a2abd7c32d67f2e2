// Package repo finds the files of the repository from a test in any of its directories.
package repo

import (
	"os"
	"path/filepath"
	"sync"
)

// Path returns the absolute path of a file, which is given relative to the root of the repository.
func Path(file string) string { return filepath.Join(root(), file) }

// root searches upwards from the working directory, because -trimpath removes the paths of the
// sources from a binary.
var root = sync.OnceValue(func() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, ".ci", "released")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			panic("the working directory of the test is outside the repository")
		}
		dir = filepath.Dir(dir)
	}
})
