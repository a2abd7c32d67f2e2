// Package mutants runs mutation tests: it breaks rules of the core and checks that the tests detect
// it.
//
// A mutant is an edit of the source. The compiler gets edited files instead of the real ones
// (go test -overlay), so the core needs no switches. Each mutant names the check that must detect
// it. That check runs on the mutated core, and must fail with the name of the violated invariant. A
// mutant that survives shows a gap in the checks.
//
// All mutants that change only the bodies of functions share one build (overlay.Combine). Any other
// mutant compiles the core again, which takes seconds.
package mutants
