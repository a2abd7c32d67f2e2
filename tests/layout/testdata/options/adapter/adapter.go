// Package adapter has options whose names the library has too.
package adapter

import "example.test/unavailable"

type Option func(*unavailable.Client)

func Tested() Option   { return nil }
func Untested() Option { return nil }

var UntestedVariable Option

func New(...Option) unavailable.Client { panic("it is never compiled") }
