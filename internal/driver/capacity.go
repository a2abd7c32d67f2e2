package driver

import "github.com/paxoskv/paxoskv/internal/status"

// Capacity returns how much of its room for data the node uses. It does no I/O.
func (d *Driver) Capacity() status.Capacity {
	return status.Capacity{Quota: status.Usage{Limit: int64(d.Limits().Stored)}}
}
