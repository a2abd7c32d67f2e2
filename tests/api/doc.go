// Package api tests package paxoskv as a program uses it, on nodes in the test's process. The
// fixtures are in tests/support/storetest and tests/support/apptest.
//
// The examples, and the tests of unexported functions, are in package paxoskv itself.
package api
