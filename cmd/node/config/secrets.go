package config

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/internal/base/cookie"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

const formerCookie = "former-cookie"

// cookieFlags defines the flags for the cluster's shared secret.
func (c *Config) cookieFlags(f *pflag.FlagSet) {
	f.Func("cookie", "`SECRET` that the nodes of a cluster share (default the contents of ~/.erlang.cookie)",
		func(s string) error { c.Cookie = cookie.Line(s); return cookie.Check(c.Cookie) })
	f.Func(formerCookie, "additional `SECRET` to accept during cookie rotation; for several, put one on each line", c.setFormer)
}

// secret returns a flag parser for an access token. An empty one, as from an unset shell variable,
// must not turn the protection off.
func secret(into *string) func(string) error {
	return func(s string) error {
		*into = s
		return errorIf(typed.Value(s) == "", "it is empty")
	}
}

func (c *Config) setFormer(s string) error {
	for line := range strings.Lines(s) {
		former := strings.TrimRight(line, "\r\n")
		if err := cookie.Check(former); err != nil {
			return err
		}
		c.FormerCookies = append(c.FormerCookies, former)
	}
	return errorIf(s == "", "it is empty")
}
