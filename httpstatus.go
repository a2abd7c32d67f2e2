package paxoskv

import (
	"errors"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/serve/web"
)

// HTTPStatus returns the status code with which your HTTP handler reports an error of the store or
// of an entity, which may be wrapped:
//
//	if err != nil {
//		http.Error(w, err.Error(), paxoskv.HTTPStatus(err))
//	}
//
// The errors of the store have the statuses of its own HTTP API, except that ErrUnknownBucket is
// 503. An entity.Error of your handler is 409, and 503 means that the request had no effect and may
// be repeated. Only 504 means that the outcome is unknown. The status is 200 for nil, and 500 for a
// failed handler and any unknown error. docs/reference/errors.md lists all statuses.
func HTTPStatus(err error) int {
	if err == nil {
		return http.StatusOK
	}
	code, _ := web.StatusOf(err)
	if code == http.StatusNotFound && errors.Is(err, ErrUnknownBucket) {
		return http.StatusServiceUnavailable // a client would take 404 for a missing key
	}
	switch {
	case code != 0:
		return code
	case errors.Is(err, hosting.ErrUnavailable):
		return http.StatusServiceUnavailable
	case errors.Is(err, status.ErrRejected), errors.Is(err, ErrNameTaken):
		return http.StatusConflict
	case errors.Is(err, hosting.ErrKeyReused):
		return http.StatusUnprocessableEntity
	case errors.Is(err, hosting.ErrIgnore):
		return http.StatusNotFound
	}
	return http.StatusInternalServerError
}
