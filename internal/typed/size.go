package typed

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Size parses a positive size, such as 4096, 64K, 8M or 1G. All suffixes are binary: 1M, 1MB, 1Mi
// and 1MiB are 1,048,576.
func Size(text string) (int, error) {
	digits := strings.TrimRight(text, "KMGBkmgbi ")
	unit := strings.ToLower(strings.TrimSpace(text[len(digits):]))
	shift, known := map[string]int{"": 0, "b": 0, "k": 10, "ki": 10, "kb": 10, "kib": 10,
		"m": 20, "mi": 20, "mb": 20, "mib": 20, "g": 30, "gi": 30, "gb": 30, "gib": 30}[unit]
	v, err := strconv.ParseUint(digits, 10, 31)
	if !known || err != nil || v == 0 || v > min(1<<40, math.MaxInt)>>shift {
		return 0, fmt.Errorf("%q is not a size of at least 1, such as 4096, 64K, 8M or 1G", text)
	}
	return int(v) << shift, nil
}
