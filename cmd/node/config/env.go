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
	"github.com/paxoskv/paxoskv/internal/typed"
)

// EnvPrefix is the start of the names of environment variables for flags.
const EnvPrefix = "PAXOSKV_"

// EnvOf is the environment variable for a flag that is not given: PAXOSKV_DATA_DIR for
// --data-dir.
func EnvOf(flag string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// FromEnv sets the flags that are not given from the environment. It removes the
// variables, because they are not meant for programs that this one starts.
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
				all = errors.Join(all, fmt.Errorf("%w: of %s: %w", ErrUsage, name, err))
			}
		}
		all = errors.Join(all, os.Unsetenv(name))
	})
	return all
}

// whole is the environment variable with a whole configuration. Unlike a command line, other users of
// the machine cannot read it.
const inheritedEnv = EnvPrefix + "CONFIG"

// Env is the environment in which another start of this program has the same configuration.
func (c Config) Env() []string {
	c.Discover = nil
	var b strings.Builder
	text := base64.NewEncoder(base64.StdEncoding, &b)
	err := errors.Join(gob.NewEncoder(text).Encode(c), text.Close())
	if err != nil {
		panic(err) // it is plain data
	}
	return append(os.Environ(), inheritedEnv+"="+b.String())
}

// Inherit replaces the configuration with that of the program that started this one with Env. Nothing else
// is kept: variables such as PAXOSKV_DISCOVER belong to another node, and the launcher has no such flag.
func (c *Config) Inherit() error {
	text, given := os.LookupEnv(inheritedEnv)
	if !given {
		return nil
	}
	inherited := Config{Ports: make(map[string]int)}
	if err := gob.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text))).Decode(&inherited); err != nil {
		return fmt.Errorf("%s is reserved for the nodes of \"./node local\", and there is no configuration file: unset it (%w)", inheritedEnv, err)
	}
	*c = inherited
	return os.Unsetenv(inheritedEnv)
}

// ofEnv says whether a flag can be set in the environment. An image may have the version of
// this program in PAXOSKV_VERSION.
func settableFromEnv(flag *pflag.Flag) bool {
	return !flag.Hidden && flag.Name != "help" && flag.Name != "version"
}

// service matches what Kubernetes tells of a service whose name begins with paxoskv.
var serviceVariable = regexp.MustCompile(`_SERVICE_(HOST|PORT.*)$|_PORT_[0-9]+_(TCP|UDP|SCTP).*$`)

func isServiceVariable(name, value string) bool {
	return serviceVariable.MatchString(name) || strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
}

// Doubts names the variables that look like those of flags and are none, since a spelling
// mistake may start a node without its disk, and a port that is none. flags are those of all
// commands.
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
		lines = append(lines, fmt.Sprintf("nothing reads %q: the nearest that is read is %s", name, EnvOf(nearest)))
	}
	slices.Sort(lines)
	return lines
}

// alike is how much of two names is the same at their begins and ends, less what is not.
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

// letters leaves out what people forget, double or replace.
func letters(name string) string {
	return strings.Map(func(r rune) rune {
		if r < 'A' || r > 'Z' {
			return -1
		}
		return r
	}, strings.ToUpper(name))
}
