// Package idioms runs the documented idioms of gen_server, gen_statem, sys, Agent and ergo's
// gen.Server in four modes: as a plain process, as an entity, and as an entity whose move or clean
// stop begins while the idiom is in progress. On the BEAM, two more modes send the idiom's calls as
// keyed calls and as messages.
//
// An idiom states one result for all modes, or declares a difference.
// docs/reference/entity-differences.md must list exactly the declared differences. The idioms of
// the BEAM are in testdata.
package idioms
