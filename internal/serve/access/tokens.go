package access

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/paxoskv/paxoskv/internal/base/progname"
)

// A hash identifies a token. A token has 128 random bits, so a fast hash without a salt is enough.
type hash [sha256.Size]byte

const hashPrefix = "sha256:"

func hashOf(secret string) hash { return sha256.Sum256([]byte(secret)) }

// A Grant is one line of the file.
type Grant struct {
	Name   string
	Rights Rights
	hash   hash
}

// NewToken returns a new secret and its grant.
func NewToken(name string, rights []string) (secret string, g Grant, err error) {
	secret = rand.Text()
	g, err = newGrant(name, rights)
	g.hash = hashOf(secret)
	return secret, g, err
}

// String returns the line of the grant, without its end.
func (g Grant) String() string {
	fields := []string{g.Name, hashPrefix + hex.EncodeToString(g.hash[:])}
	for _, r := range g.Rights {
		fields = append(fields, r.String())
	}
	return strings.Join(fields, " ")
}

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.@-]{0,63}$`)

func newGrant(name string, rights []string) (Grant, error) {
	g := Grant{Name: name}
	if !validName.MatchString(name) {
		return g, errors.New("the name of a token must have 1 to 64 of the characters A-Z a-z 0-9 _ . @ -, and begin with a letter or digit")
	}
	if len(rights) == 0 {
		return g, errors.New("the token has no rights: add one such as read:PaxosKV/app/*")
	}
	for _, text := range rights {
		r, err := ParseRight(text)
		if err != nil {
			return g, err
		}
		g.Rights = append(g.Rights, r)
	}
	return g, nil
}

// parseLine reads the fields NAME sha256:HASH RIGHT... Its error omits the second, which may be a
// secret by mistake.
func parseLine(fields []string) (Grant, error) {
	var digest []byte
	if len(fields) > 1 && strings.HasPrefix(fields[1], hashPrefix) {
		digest, _ = hex.DecodeString(strings.TrimPrefix(fields[1], hashPrefix)) // an error leaves it short
	}
	if len(digest) != sha256.Size || len(fields[1]) != len(hashPrefix)+2*sha256.Size {
		return Grant{}, fmt.Errorf(`expected NAME sha256:HASH RIGHT..., as "%s token" prints it`, progname.Name)
	}
	g, err := newGrant(fields[0], fields[2:])
	g.hash = hash(digest)
	return g, err
}

// firstInvisible returns the first control or format character of a text. In a right, it would
// silently name other keys.
func firstInvisible(text string) (r rune, found bool) {
	for _, r := range text {
		if unicode.In(r, unicode.Cc, unicode.Cf) {
			return r, true
		}
	}
	return 0, false
}

var lineEnd = regexp.MustCompile(`\r\n?|\n`)

// parse returns the grants of a file's valid lines, and the error of the first invalid one. Several
// grants may have one name, so that a token can be rotated.
func parse(text string) (grants map[hash]Grant, invalid error) {
	grants = make(map[hash]Grant)
	for i, line := range lineEnd.Split(text, -1) {
		if err := addLine(grants, line); err != nil && invalid == nil {
			invalid = fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return grants, invalid
}

// addLine adds the grant of a line, unless the line is blank, a comment or invalid.
func addLine(grants map[hash]Grant, line string) error {
	fields := strings.Fields(strings.TrimPrefix(line, "\uFEFF")) // files that were concatenated have several marks
	if comment := slices.IndexFunc(fields, func(f string) bool { return f[0] == '#' }); comment >= 0 {
		fields = fields[:comment]
	}
	if len(fields) == 0 {
		return nil
	}
	if r, found := firstInvisible(strings.Join(fields, " ")); found {
		return fmt.Errorf("it has the invisible character %U, as from a terminal or a web page: remove it, or escape it as in a URL", r)
	}
	g, err := parseLine(fields)
	if err != nil {
		return err
	}
	if earlier, repeated := grants[g.hash]; repeated {
		return fmt.Errorf("its hash is also that of %s: put all rights of a token on one line", earlier.Name)
	}
	grants[g.hash] = g
	return nil
}
