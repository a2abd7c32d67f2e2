// Package library is the input of TestUntestedOptionsAreFound.
package library

import "time"

type Option interface{ apply() }

type timeout time.Duration

func (timeout) apply() {}

func Tested() Option        { return timeout(1) }
func Untested() Option      { return OnlyInLibrary() }
func OnlyInLibrary() Option { return timeout(2) }
func InExample() Option     { return timeout(3) }
func OnlyCompiled() Option  { return timeout(4) }

type Limits struct{ Tested, Untested int }

func (Limits) apply() {}

type Config struct {
	OnlyRead time.Duration
	Nested   Nested
	private  int
}

type Nested struct{ Assigned, Untested bool }

type Server struct{ Tested, Untested string }

func (s Server) Derive() Server { return s }

// Entry is passed too, but programs get it from the library.
type Entry struct{ Value int }

func Start(Config, ...Option) Entry { return Entry{} }
func Delete(Entry)                  {}
