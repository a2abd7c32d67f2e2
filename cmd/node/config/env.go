package config

import (
	"encoding/base64"
	"encoding/gob"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// EnvPrefix is the prefix of the environment variables that set flags.
const EnvPrefix = "PAXOSKV_"

// EnvOf returns the environment variable for a flag, such as PAXOSKV_DATA_DIR for --data-dir.
func EnvOf(flag string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// securityFlags are the flags of a client whose default is less safe than any value, or another
// secret. Their variables are empty only by mistake, as when a template lacks the secret.
var securityFlags = []string{"cookie", formerCookie, "tls-cert", "tls-key", "tls-ca"}

// combinedFlags are the lists to which both the flag and its variable contribute. --allow and
// --former-cookie are not among them, because a union would admit more nodes than either source.
var combinedFlags = []string{"limits", "join", "bucket", "emptiable-bucket"}

// FromEnv sets the flags of a client command from the environment, unless they were given on the
// command line. An empty variable counts as unset, unless it belongs to a security flag.
func FromEnv(f *pflag.FlagSet) error {
	return takeVariables(f, func(flag *pflag.Flag, value string) error {
		if flag.Changed || isEmpty(value) && !slices.Contains(securityFlags, flag.Name) {
			return nil
		}
		return setFlag(f, flag, value)
	})
}

// NodeFromEnv sets the flags of a node or a launcher, which f has for c, from the environment. It
// rejects each variable that would have no effect: an empty one, and one that differs from its
// flag on the command line.
func (c *Config) NodeFromEnv(f *pflag.FlagSet) error {
	return takeVariables(f, func(flag *pflag.Flag, value string) error {
		if d, ok := flag.Value.(*discoverFlag); ok && flag.Changed && d.url == typed.Value(value) {
			return nil
		}
		wasGiven, before := flag.Changed, c.normalized()
		if err := setFlag(f, flag, value); err != nil || !wasGiven {
			return err
		}
		for node, port := range before.Ports {
			if c.Ports[node] != port {
				return fmt.Errorf("it gives %s the port %d, but --%s gives it %d; remove one of them", node, c.Ports[node], flag.Name, port)
			}
		}
		if !slices.Contains(combinedFlags, flag.Name) && !reflect.DeepEqual(before, c.normalized()) {
			return fmt.Errorf("it conflicts with --%s on the command line; remove one of them", flag.Name)
		}
		return nil
	})
}

// normalized returns a copy of c that no flag changes, in which the order and the duplicates of the
// security lists do not show.
func (c Config) normalized() Config {
	c.Ports = maps.Clone(c.Ports)
	c.Allow = slices.Compact(slices.Sorted(slices.Values(c.Allow)))
	c.FormerCookies = slices.Compact(slices.Sorted(slices.Values(c.FormerCookies)))
	return c
}

// takeVariables calls use for each flag whose variable is set. It unsets the variables, so that
// child processes do not inherit them.
func takeVariables(f *pflag.FlagSet, use func(flag *pflag.Flag, value string) error) (all error) {
	f.VisitAll(func(flag *pflag.Flag) {
		name := EnvOf(flag.Name)
		value, isSet := os.LookupEnv(name)
		if !isSet || !settableFromEnv(flag) || isServiceVariable(name, value) {
			return
		}
		if err := use(flag, value); err != nil {
			all = errors.Join(all, variableError(name, err))
		}
		all = errors.Join(all, os.Unsetenv(name))
	})
	return all
}

// setFlag sets a flag to the value of its variable. It strips the error of pflag, which quotes the
// value, because that may be a secret.
func setFlag(f *pflag.FlagSet, flag *pflag.Flag, value string) error {
	if isEmpty(value) {
		return errors.New("it is empty; give it a value, or unset it")
	}
	if flag.Value.Type() == "bool" {
		value = typed.Bool(value)
	}
	err := f.Set(flag.Name, value)
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return invalid.Unwrap()
	}
	return err
}

// isEmpty reports whether a value has only the quotes and spaces that environment files leave.
func isEmpty(value string) bool { return typed.Value(value) == "" }

func variableError(name string, cause error) error {
	return fmt.Errorf("%w: environment variable %s: %w", ErrUsage, name, cause)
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
