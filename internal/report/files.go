package report

import (
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/status"
)

// httpFiles has the argument of SetHTTPFiles.
type httpFiles struct {
	get atomic.Pointer[func() []status.File]
}

// SetHTTPFiles sets the function that returns the files which the node's HTTP server reloads.
func SetHTTPFiles(s *bucket.Store, get func() []status.File) {
	bucket.Shared[httpFiles](s).get.Store(&get)
}

// reloadedFiles returns the state of every file that the node reloads.
func reloadedFiles(s *bucket.Store) []status.File {
	var files []status.File
	if get := bucket.Shared[httpFiles](s).get.Load(); get != nil {
		files = (*get)()
	}
	return append(files, s.Peers().Transport().Files()...)
}
