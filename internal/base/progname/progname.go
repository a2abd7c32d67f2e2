// Package progname has the name under which help and messages refer to the command cmd/node.
package progname

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
)

// Installed is the command's name in the manual.
const Installed = "paxoskv"

// Unpacked is how the command is called in the directory of a release archive.
const Unpacked = "./" + Installed

// Built is the name that "go build" gives the command, and its second name in a release archive.
// Without the directory, the name would select Node.js.
const Built = "./node"

// Name is what a user types to run the command. In the command, it is the name by which the process
// was called. In a program that embeds the store, it is Installed.
var Name = ofProcess()

// Base is Name without its directory and .exe, for shell completion and the prefix of diagnostics.
var Base = strings.TrimSuffix(filepath.Base(Name), ".exe")

func ofProcess() string {
	build, ok := debug.ReadBuildInfo()
	if !ok || build.Path != "github.com/paxoskv/paxoskv/cmd/node" || len(os.Args) == 0 {
		return Installed
	}
	return ofPath(os.Args[0])
}

// printable matches a path that needs no quotes, and is short enough for the examples in the help.
var printable = regexp.MustCompile(`^[\pL\pN_./\\:+-]{1,24}$`)

// ofPath returns the name of a command that was called as path. It omits a directory that is not
// printable, such as the temporary one of "go run".
func ofPath(path string) string {
	_, file := filepath.Split(path)
	switch {
	case printable.MatchString(path):
		return path
	case file == "node", file == "node.exe":
		return Built
	case printable.MatchString(file):
		return file
	}
	return Installed
}
