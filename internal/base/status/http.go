package status

// Budget is the state of one budget of a node's HTTP interface: at its last refusal if that was
// within a minute, and otherwise now.
type Budget struct {
	Name  string `etf:"name" json:"name"`
	Used  int    `etf:"used" json:"used"`
	Limit int    `etf:"limit" json:"limit"`
	// Token is the name of the largest user, and TokenUsed its part of Used.
	Token     string `etf:"token" json:"token"`
	TokenUsed int    `etf:"token_used" json:"token_used"`
	// Refusals counts the refusals since the last minute without one.
	Refusals int `etf:"refusals" json:"refusals"`
}

// UnknownBucket is a bucket that a right of the access file names, and that the node does not run.
type UnknownBucket struct {
	Bucket string `etf:"bucket" json:"bucket"`
	// Token is the name of a token with such a right.
	Token string `etf:"token" json:"token"`
}

// HTTPSPrefix begins the Name of a Certificate that only the HTTP server presents.
const HTTPSPrefix = "HTTPS "

// Percent returns part as a percentage of whole, rounded down.
func Percent(part, whole int) int { return int(100 * int64(part) / int64(max(whole, 1))) }
