package remote

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// maxNamedLostKeys is how many further keys the message of a LostKeysError names.
const maxNamedLostKeys = 9

// LostKeysError is the error of a listing that has passed on all keys except those whose values are
// lost. Its reason is damaged.
type LostKeysError struct{ Pages []request.LostPage }

func (e *LostKeysError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the failure of the first key, with the names of the others.
func (e *LostKeysError) Unwrap() error {
	text, others := e.Pages[0].Text, e.Pages[1:]
	var names []string
	for _, page := range others[:min(len(others), maxNamedLostKeys)] {
		names = append(names, fmt.Sprintf("%.300s", term.FormatStrict(page.Key)))
	}
	if len(names) > 0 {
		text += "; also damaged: " + strings.Join(names, ", ")
	}
	if more := len(others) - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more keys", more)
	}
	return &request.Failure{Reason: "damaged", Text: text}
}
