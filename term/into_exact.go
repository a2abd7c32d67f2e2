package term

import (
	"fmt"
	"math/big"
	"reflect"
	"strconv"
)

// This file has the rule of termfmt.Exact.

// checkExact returns an error if the float v has lost digits of the number t that it was set to.
func (c *converter) checkExact(v reflect.Value, t part) error {
	if f, isFloat := c.float(t); isFloat && keepsDigits(v, f) {
		return nil
	}
	number := c.value(t)
	if n, isInteger := integer(number); isInteger && new(big.Float).SetInt(n).Cmp(big.NewFloat(v.Float())) == 0 {
		return nil
	}
	return fmt.Errorf("%w: it would be rounded", misfit(v, number))
}

// keepsDigits reports whether the float v is f, or prints as f. No float equals 19.99, and the BEAM
// and JSON can only send the nearest float64 for a float32.
func keepsDigits(v reflect.Value, f float64) bool {
	if v.Float() == f {
		return true
	}
	printed, err := strconv.ParseFloat(strconv.FormatFloat(v.Float(), 'e', -1, 32), 64)
	return err == nil && printed == f
}
