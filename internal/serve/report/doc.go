// Package report describes a node for operators: its status, a census of its keys, and its recent
// key changes. It only reads the store. The results can be encoded as terms, so that other nodes
// can fetch them.
package report
