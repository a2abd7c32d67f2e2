package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/paxoskv/paxoskv/dist/epmd"
)

// otherVariables have the prefix, and set no flag: the version of a container image, the fencing
// token for a job of the lock command, and the executable for the Elixir client.
var otherVariables = []string{EnvOf("version"), EnvOf("lock-token"), EnvOf("binary")}

// ErrStopOnError is the error for --stop-on-error and its variable.
var ErrStopOnError = errors.New("a script always stops at its first failed command: remove this option, " +
	"and begin each line that may fail with -")

// serviceVariable matches the variables that Kubernetes injects for a service, whose name may begin
// with paxoskv.
var serviceVariable = regexp.MustCompile(`_SERVICE_(HOST|PORT.*)$|_PORT_[0-9]+_(TCP|UDP|SCTP).*$`)

func isServiceVariable(name, value string) bool {
	return serviceVariable.MatchString(name) || strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
}

// CheckNames returns an error for each misspelled variable, with which a node could otherwise run
// without its quota or its allow list. flags lists the flags of all commands, because a node often
// shares its environment with them.
func CheckNames(environment, flags []string) (all error) {
	for _, name := range unknownNames(environment, flags) {
		cause := fmt.Errorf("it is unknown; the closest known one is %s; correct the name, or unset it", nearest(name, flags))
		if name == EnvOf("stop-on-error") {
			cause = ErrStopOnError
		}
		all = errors.Join(all, variableError(strconv.Quote(name), cause))
	}
	return all
}

// Doubts returns a warning for each variable that CheckNames rejects, and for an invalid
// ERL_EPMD_PORT.
func Doubts(environment, flags []string) (lines []string) {
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		if port := strings.TrimSpace(value); name == epmd.PortEnv && port != "" && port != fmt.Sprint(epmd.Port()) {
			lines = append(lines, fmt.Sprintf("%q is not a port, so %d is used", variable, epmd.Port()))
		}
	}
	for _, name := range unknownNames(environment, flags) {
		lines = append(lines, fmt.Sprintf("ignoring unknown variable %q; the closest known one is %s", name, nearest(name, flags)))
	}
	return lines
}

// unknownNames returns the sorted names of the variables that are meant for this program, but that
// nothing reads. Such a name has the prefix, or the letters of a flag's variable.
func unknownNames(environment, flags []string) (names []string) {
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		isKnown := slices.Contains(otherVariables, name) || isServiceVariable(name, value) ||
			slices.ContainsFunc(flags, func(flag string) bool { return EnvOf(flag) == name })
		resembles := func(flag string) bool { return letters(EnvOf(flag)) == letters(name) }
		if !isKnown && (strings.HasPrefix(name, EnvPrefix) || slices.ContainsFunc(flags, resembles)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// nearest returns the flag's variable that is most similar to a name.
func nearest(name string, flags []string) string {
	return EnvOf(slices.MaxFunc(flags, func(a, b string) int { return similarity(name, EnvOf(a)) - similarity(name, EnvOf(b)) }))
}

// similarity scores two names by the length of their common prefix and suffix, minus the length of
// the rest.
func similarity(a, b string) int {
	a, b = letters(a), letters(b)
	begin, end, shorter := 0, 0, min(len(a), len(b))
	for begin < shorter && a[begin] == b[begin] {
		begin++
	}
	for end < shorter-begin && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	return 3*(begin+end) - len(a) - len(b)
}

// letters returns the letters of name in upper case, so that comparisons ignore case and
// separators.
func letters(name string) string {
	return strings.Map(func(r rune) rune {
		if r < 'A' || r > 'Z' {
			return -1
		}
		return r
	}, strings.ToUpper(name))
}
