package config

import (
	"fmt"
	"net"

	"github.com/paxoskv/paxoskv/internal/serve/boot"
)

// CheckStorage returns an error unless the flags specify where a node keeps its data. The nodes of
// a trial are in memory by default.
func (c Config) CheckStorage(isTrial bool) error {
	choice := boot.Storage{DataDir: c.DataDir, InMemory: c.InMemory || isTrial && c.DataDir == "", NoSeat: c.NoSeat}
	if err := choice.Check(boot.StorageNames{DataDir: "--data-dir DIR", InMemory: "--in-memory", NoSeat: "--no-seat"}); err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return nil
}

// IsOnLoopback reports whether a node has its name and its listener on loopback.
func (c Config) IsOnLoopback() bool {
	isLoopback := func(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
	return isLoopback(c.Host) && (c.Listen == "" || isLoopback(c.Listen))
}
