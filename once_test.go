package paxoskv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestErrorAfterIndeterminateAttemptIsIndeterminate(t *testing.T) {
	results := func(errs ...error) error {
		_, err := untilDecided(t.Context(), func() (_ Entry, err error) {
			err, errs = errs[0], errs[1:]
			return Entry{}, err
		})
		return err
	}
	require.NoError(t, results(ErrIndeterminate, ErrIndeterminate, nil))
	require.Equal(t, ErrBusy, results(ErrBusy))
	err := results(ErrIndeterminate, ErrBusy)
	require.ErrorIs(t, err, ErrIndeterminate)
	require.ErrorIs(t, err, ErrBusy)
}
