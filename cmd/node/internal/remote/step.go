package remote

// StepError is the failure of one step of an operation with many requests. The command replaces the
// message of a failed request with its own, and would lose a prefix that fmt.Errorf has added.
type StepError struct {
	// Step precedes the message of Err.
	Step string
	Err  error
}

// StepFailed returns a StepError.
func StepFailed(step string, err error) error { return &StepError{step, err} }

func (e *StepError) Error() string { return e.Step + ": " + e.Err.Error() }
func (e *StepError) Unwrap() error { return e.Err }
