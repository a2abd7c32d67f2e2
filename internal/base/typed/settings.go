package typed

import (
	"strings"
	"unicode"
)

// List splits text into names at commas and whitespace. It drops empty names and any quotes left
// over from a settings file.
func List(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,"'`, r) })
}

// Bool translates YAML's boolean words (yes, no, on, off, y, n) for strconv.ParseBool. It returns
// other text unquoted and in lower case.
func Bool(text string) string {
	switch text = strings.ToLower(Value(text)); text {
	case "yes", "on", "y":
		return "true"
	case "no", "off", "n":
		return "false"
	}
	return text
}

// Value trims the whitespace and one pair of quotes that a settings file may leave around a value.
func Value(text string) string {
	text = strings.TrimSpace(text)
	for _, quote := range []string{`"`, `'`} {
		if inner := strings.TrimPrefix(strings.TrimSuffix(text, quote), quote); len(inner) == len(text)-2 {
			return strings.TrimSpace(inner)
		}
	}
	return text
}
