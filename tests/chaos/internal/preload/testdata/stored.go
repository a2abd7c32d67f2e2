package web

import (
	"hash/crc32"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// serveStored returns the checksum of each text key's encoded value in one bucket of this node's
// acceptor. It sends no message, and so repairs nothing.
func (s *service) serveStored(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("bucket")
	var keys [][]byte
	for slot := range paxos.Slots {
		s.store.Driver.View(func(v machine.View) {
			v.EachStored(slot, func(key paxos.Key, _ []paxos.Tie, _ int) {
				if text, isText := bucket.DecodeKey(key).([]byte); isText && bucket.BucketNameOf(key) == name {
					keys = append(keys, text)
				}
			})
		})
	}
	b := s.store.Bucket(name)
	if b == nil {
		http.Error(w, "the bucket has not started", http.StatusServiceUnavailable)
		return
	}
	checksums := make(map[string]uint32)
	for _, key := range keys {
		if e := b.Replica(r.Context(), key); e != nil {
			checksums[string(key)] = crc32.ChecksumIEEE([]byte(e.Value))
		}
	}
	writeJSON(w, http.StatusOK, checksums)
}
