package web

import (
	"hash/crc32"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// serveStored returns the checksum of each text key's encoded value in one bucket of this node's
// acceptor. It sends no message, and so repairs nothing.
func (s *service) serveStored(w http.ResponseWriter, r *http.Request) {
	checksums := make(map[string]uint32)
	for slot := range paxos.Slots {
		s.store.Driver.View(func(v machine.View) {
			v.EachLive(slot, func(key paxos.Key, _ []paxos.Tie) {
				text, isText := bucket.DecodeKey(key).([]byte)
				if isText && bucket.BucketNameOf(key) == r.PathValue("bucket") {
					checksums[string(text)] = crc32.ChecksumIEEE([]byte(v.Entry(key).Value))
				}
			})
		})
	}
	writeJSON(w, http.StatusOK, checksums)
}
