package library_test

import (
	"testing"

	"example.test/library"
)

func TestStart(t *testing.T) {
	var c library.Config
	c.Nested.Assigned = true
	t.Log(c.OnlyRead, library.Server{Tested: "Untested"})
	library.Start(c, library.Tested(), library.Limits{Tested: 1})
}

func ExampleInExample() {
	library.InExample()
	// Output:
}

func ExampleOnlyCompiled() { library.OnlyCompiled() }
