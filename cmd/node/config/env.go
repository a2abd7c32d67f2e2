package config

import (
	"encoding/base64"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// EnvPrefix is the prefix of the environment variables that set flags.
const EnvPrefix = "PAXOSKV_"

// EnvOf returns the environment variable for a flag, such as PAXOSKV_DATA_DIR for --data-dir.
func EnvOf(flag string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// FromEnv sets flags from the environment, unless they were given on the command line. It unsets
// the variables, so that child processes do not inherit them.
func FromEnv(f *pflag.FlagSet) error {
	var all error
	f.VisitAll(func(flag *pflag.Flag) {
		name := EnvOf(flag.Name)
		value := os.Getenv(name)
		if strings.Trim(value, `"'`) == "" || !settableFromEnv(flag) || isServiceVariable(name, value) {
			return
		}
		if flag.Value.Type() == "bool" {
			value = typed.Bool(value)
		}
		if !flag.Changed {
			if err := f.Set(flag.Name, value); err != nil {
				all = errors.Join(all, fmt.Errorf("%w: environment variable %s: %w", ErrUsage, name, err))
			}
		}
		all = errors.Join(all, os.Unsetenv(name))
	})
	return all
}

// inheritedEnv is the environment variable that passes an encoded Config to a child process. Unlike
// a command line, the environment is not readable by other users.
const inheritedEnv = EnvPrefix + "CONFIG"

// Env returns the environment for a child process that reads this configuration with Inherit.
// Discover is not passed on.
func (c Config) Env() []string {
	c.Discover = nil
	var b strings.Builder
	text := base64.NewEncoder(base64.StdEncoding, &b)
	err := errors.Join(gob.NewEncoder(text).Encode(c), text.Close())
	if err != nil {
		panic(err) // Config is plain data
	}
	return append(os.Environ(), inheritedEnv+"="+b.String())
}

// Inherit replaces c with the configuration that the parent process passed with Env, if there is
// one. It keeps nothing from c: variables such as PAXOSKV_DISCOVER are meant for another node, and
// the launcher has no such flag.
func (c *Config) Inherit() error {
	text, given := os.LookupEnv(inheritedEnv)
	if !given {
		return nil
	}
	inherited := Config{Ports: make(map[string]int)}
	if err := gob.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text))).Decode(&inherited); err != nil {
		return fmt.Errorf("%s is reserved for the nodes of \"%s local\", and there is no configuration file: unset it (%w)", inheritedEnv, progname.Name, err)
	}
	*c = inherited
	return os.Unsetenv(inheritedEnv)
}

// settableFromEnv reports whether a flag may be set from the environment. --version may not,
// because a container image may store its version in PAXOSKV_VERSION.
func settableFromEnv(flag *pflag.Flag) bool {
	return !flag.Hidden && flag.Name != "help" && flag.Name != "version"
}

// serviceVariable matches the variables that Kubernetes injects for a service, whose name may begin
// with paxoskv.
var serviceVariable = regexp.MustCompile(`_SERVICE_(HOST|PORT.*)$|_PORT_[0-9]+_(TCP|UDP|SCTP).*$`)

func isServiceVariable(name, value string) bool {
	return serviceVariable.MatchString(name) || strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
}

// Doubts returns a warning for each variable that resembles a flag's variable but is not one, and
// for an invalid ERL_EPMD_PORT. A misspelling could otherwise start a node without its data
// directory. flags lists the flags of all commands.
func Doubts(environment, flags []string) (lines []string) {
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		if port := strings.TrimSpace(value); name == epmd.PortEnv && port != "" && port != fmt.Sprint(epmd.Port()) {
			lines = append(lines, fmt.Sprintf("%q is not a port, so %d is used", variable, epmd.Port()))
		}
		if !strings.HasPrefix(letters(name), letters(EnvPrefix)) || name == EnvOf("version") || name == EnvOf("lock-token") || isServiceVariable(name, value) ||
			slices.ContainsFunc(flags, func(flag string) bool { return EnvOf(flag) == name }) {
			continue
		}
		nearest := slices.MaxFunc(flags, func(a, b string) int { return similarity(name, EnvOf(a)) - similarity(name, EnvOf(b)) })
		lines = append(lines, fmt.Sprintf("ignoring unknown variable %q; the closest known one is %s", name, EnvOf(nearest)))
	}
	slices.Sort(lines)
	return lines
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
