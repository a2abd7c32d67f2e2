// Package tests contains no code. Each directory below it is a suite, which
// docs/internals/testing.md describes, except for support, which has the packages that tests share,
// and testdata, which has their Erlang and Elixir modules.
package tests
