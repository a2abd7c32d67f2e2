package entity_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

// The status depends on what has happened to the request, and not on an error of the handler's
// own requests.
func TestHTTPStatusOfHandlerErrors(t *testing.T) {
	const errSoldOut = entity.Error("sold_out")
	kind := &entity.Type[int]{Kind: entity.Kind{Name: "statuses"}}
	var outcome func() error
	call := entity.Handle(kind, "call", func(*int, *entity.Context, any) (any, error) { return nil, outcome() })
	w := entitytest.New(t)
	for name, c := range map[string]struct {
		outcome func() error
		want    int
	}{
		"success":               {func() error { return nil }, http.StatusOK},
		"rejection":             {func() error { return errSoldOut }, http.StatusConflict},
		"other error":           {func() error { return errors.New("the database is down") }, http.StatusInternalServerError},
		"error of another call": {func() error { return paxoskv.ErrIndeterminate }, http.StatusInternalServerError},
		"panic":                 {func() error { panic(errSoldOut) }, http.StatusInternalServerError},
	} {
		outcome = c.outcome
		_, err := call(t.Context(), w, "a", nil)
		require.Equal(t, c.want, paxoskv.HTTPStatus(err), "%s: %v", name, err)
	}
}

func TestHTTPStatusOfWrappedErrors(t *testing.T) {
	for err, want := range map[error]int{
		entity.Error("sold_out"):  http.StatusConflict,
		entity.ErrUnavailable:     http.StatusServiceUnavailable,
		entity.ErrExpired:         http.StatusGatewayTimeout,
		entity.ErrKeyReused:       http.StatusUnprocessableEntity,
		entity.ErrIgnore:          http.StatusNotFound,
		entity.ErrStartFailed:     http.StatusInternalServerError,
		entity.ErrNotRepeatable:   http.StatusInternalServerError,
		entity.ErrUnknownRequest:  http.StatusInternalServerError,
		entity.ErrBadRequest:      http.StatusInternalServerError,
		errors.New("not our own"): http.StatusInternalServerError,
		paxoskv.ErrNameTaken:      http.StatusConflict,
		paxoskv.ErrNotFound:       http.StatusNotFound,
		paxoskv.ErrFull:           http.StatusInsufficientStorage,
		paxoskv.ErrNoQuorum:       http.StatusServiceUnavailable,
		paxoskv.ErrUnknownBucket:  http.StatusServiceUnavailable,
		context.DeadlineExceeded:  http.StatusServiceUnavailable,

		errors.Join(paxoskv.ErrNoQuorum, paxoskv.ErrIndeterminate): http.StatusGatewayTimeout,
	} {
		require.Equal(t, want, paxoskv.HTTPStatus(fmt.Errorf("booking: %w", err)), err)
	}
}
