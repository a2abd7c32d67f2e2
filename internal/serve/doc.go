// Package serve groups what exposes the store to clients and operators: the gen_server requests
// (request), HTTP and its tokens (web, access), status and diagnosis (report, doctor), and the
// start and the clean stop of a node (boot, cleanstop).
//
// These packages translate, admit and sequence. The meaning of an operation belongs in group store
// or entities. They may import every other group.
package serve
