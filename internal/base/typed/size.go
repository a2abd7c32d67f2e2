package typed

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
)

var (
	// sizeParts matches the whole part of a number, its fraction, and the word after it.
	sizeParts = regexp.MustCompile(`^([0-9]*)(?:\.([0-9]+))?\s*(\pL*)$`)
	// sizeUnit matches a unit in lower case, and captures its prefix, if any.
	sizeUnit = regexp.MustCompile(`^(?:([` + sizePrefixes + `])i?)?b?$`)
)

// sizePrefixes are the prefixes of the units, each 1,024 times the one before.
const sizePrefixes = "kmgtpe"

// Size parses a positive size, such as 4096, 64K, 1.5Gi or 1 TiB. All units are binary: 1M, 1MB,
// 1Mi and 1MiB are 1,048,576. A fraction of a unit is rounded down to whole bytes.
func Size(text string) (int, error) {
	n, err := sizeUpTo(text, math.MaxInt)
	return int(n), err
}

// sizeUpTo is Size for a platform whose largest int is maxInt.
func sizeUpTo(text string, maxInt int64) (int64, error) {
	n, err := exactSize(text)
	switch {
	case err != nil:
		return 0, err
	case n.Sign() == 0:
		return 0, fmt.Errorf("%q is too small: a size is at least 1", text)
	case !n.IsInt64():
		return 0, fmt.Errorf("%q is too large: a size must be below 8 EiB", text)
	case n.Int64() > maxInt:
		return 0, fmt.Errorf("%q is too large for a 32-bit program: give less than 2 GiB, or use a 64-bit build", text)
	}
	return n.Int64(), nil
}

// exactSize parses a size of any magnitude. It avoids floats, which would change the last digits.
func exactSize(text string) (*big.Int, error) {
	parts := sizeParts.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil || parts[1]+parts[2] == "" {
		return nil, fmt.Errorf("%q is not a size: give a positive number with an optional unit, such as 4096, 64K or 1.5Gi", text)
	}
	whole, fraction, word := parts[1], strings.TrimRight(parts[2], "0"), parts[3]
	unit := sizeUnit.FindStringSubmatch(strings.ToLower(word))
	if unit == nil {
		return nil, fmt.Errorf("%q has the unknown unit %q: use K, M, G, T, P or E, also written as Ki, KB or KiB", text, word)
	}
	n, _ := new(big.Int).SetString("0"+whole+fraction, 10) // the pattern has digits only
	if prefix := unit[1]; prefix != "" {
		n.Lsh(n, 10*uint(1+strings.Index(sizePrefixes, prefix)))
	} else if fraction != "" {
		return nil, fmt.Errorf("%q is not a whole number: a fraction needs a unit larger than a byte, as in 1.5Gi", text)
	}
	divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(len(fraction))), nil)
	return n.Quo(n, divisor), nil
}
