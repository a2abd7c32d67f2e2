// Package shell reads command lines from a terminal or a script and passes them to a callback, one
// at a time. It provides line editing, history and completion, and does not interpret the commands.
package shell
