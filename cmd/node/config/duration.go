package config

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// Duration defines a duration flag with the given default value.
func Duration(f *pflag.FlagSet, into *time.Duration, name string, value time.Duration, usage string) {
	*into = value
	f.Var((*duration)(into), name, usage)
}

// duration is a pflag.Value that parses with typed.Duration.
type duration time.Duration

func (d *duration) Set(s string) error {
	read, err := typed.Duration(typed.Value(s))
	*d = duration(read)
	return err
}

func (d *duration) String() string { return time.Duration(*d).String() }

func (*duration) Type() string { return "duration" }
