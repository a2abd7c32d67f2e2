// Package command tests the subcommands of cmd/node against running clusters: backup, restore,
// doctor, and the commands that read and change keys.
package command
