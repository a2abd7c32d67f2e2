package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

// isProgramName reports whether word is the program's name in the help or the manual. A shell line
// that starts with it was copied from there, and is split by POSIX rules. A command of the same
// name, such as node, has precedence.
func isProgramName(root *cobra.Command, word string) bool {
	if slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == word }) {
		return false
	}
	return slices.Contains([]string{progname.Name, progname.Installed, progname.Unpacked, progname.Built}, word)
}

// parseLine splits a shell line into arguments for root. A term needs no quotes, even if it
// contains spaces. After the positional arguments, options may omit their dashes: put a b until
// +5s. The arguments of kv are text instead of terms.
func parseLine(root *cobra.Command, line string) ([]string, error) {
	if !utf8.ValidString(line) {
		return nil, fmt.Errorf("%w: the line is not UTF-8: set the terminal to UTF-8, or save the script in it", config.ErrUsage)
	}
	name, rest := cutWord(trimIndent(line))
	copied := isProgramName(root, name)
	if copied {
		name, rest = cutWord(strings.TrimSpace(rest))
	}
	c, _, err := root.Find([]string{name})
	if err != nil || c == root {
		return nil, fmt.Errorf("%w: %s", config.ErrUsage, unknownCommandText(root, name))
	}
	if copied || c.GroupID == groupText {
		if !copied {
			if err := checkTextQuoting(rest); err != nil {
				return nil, err
			}
		}
		words, err := scriptWords(rest)
		return append([]string{name}, words...), err
	}
	c.InitDefaultHelpFlag()
	options, others := []string{name}, []string{"--"}
	for rest = strings.TrimSpace(rest); rest != ""; rest = strings.TrimSpace(rest) {
		word, after := cutWord(rest)
		spelt, _, given := strings.Cut(word, "=")
		var value string
		f := lookupFlag(c, spelt)
		if f == nil && len(others) >= len(strings.Fields(c.Use)) {
			f = c.Flags().Lookup(strings.ReplaceAll(word, "_", "-"))
		}
		switch {
		case f == nil:
			value, rest, err = cutArgument(rest)
			if err == nil && (!slices.Contains(options, "--text") || name == "get") {
				value, err = trimLineEnd(value, rest)
			}
			if err != nil {
				return nil, err
			}
			others = append(others, value)
			continue
		case given:
			after = rest[len(spelt)+1:]
		case f.NoOptDefVal != "":
			options, rest = append(options, "--"+f.Name), after
			continue
		case strings.TrimSpace(after) == "":
			return nil, fmt.Errorf("%w: the value of %s is missing", config.ErrUsage, word)
		}
		if value, rest, err = cutArgument(strings.TrimSpace(after)); err != nil {
			return nil, err
		}
		if value, err = trimLineEnd(value, rest); err != nil {
			return nil, err
		}
		options = append(options, "--"+f.Name+"="+value)
	}
	return append(options, others...), nil
}

// textWords matches the leading words from which scriptWords removes only enclosing quotes. Such a
// word is wholly in quotes, possibly after --flag=, or has no quote, backslash, leading # or
// non-ASCII space. The last closing quote may be missing, which scriptWords reports.
var textWords = regexp.MustCompile(`^(?:(?:` +
	`(?:--[a-z-]+=)?(?:'[^']*(?:'|$)|"(?:[^"\\]|\\.)*(?:"|$))|` +
	`[^#'"\\\s\v\x{85}\pZ][^'"\\\s\v\x{85}\pZ]*)?(?:[ \t]+|$))*`)

// checkTextQuoting rejects the arguments of kv if the rules of a POSIX shell would drop characters
// that are probably part of a key or value, as in {"a":1}, C:\temp or #fff.
func checkTextQuoting(text string) error {
	if rest := text[len(textWords.FindString(text)):]; rest != "" {
		return fmt.Errorf("%w: %s has a quote, a backslash, a leading # or a special space, which would be dropped; "+
			"put quotes around the whole key or value", config.ErrUsage, shorten(rest))
	}
	return nil
}

// scriptWords splits text into words as a POSIX shell does, honoring quotes and backslashes. It
// rejects text that a shell would expand.
func scriptWords(text string) (words []string, err error) {
	var word strings.Builder
	var quoted rune
	begun, escaped := false, false
scan:
	for i, r := range text {
		switch {
		case escaped:
			if quoted == '"' && !strings.ContainsRune("\"\\$`", r) {
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			escaped = false
		case quoted != 0 && r == quoted:
			quoted = 0
		case quoted == '\'':
			word.WriteRune(r)
		case r == '\\':
			begun, escaped = true, true
		case r == '`' || r == '$' && expands(text[i+1:], quoted):
			return nil, fmt.Errorf("%w: this shell does not expand %c: write the value, or put single quotes around it", config.ErrUsage, r)
		case quoted != 0:
			word.WriteRune(r)
		case unicode.IsSpace(r):
			if begun {
				words, begun = append(words, word.String()), false
				word.Reset()
			}
		case r == '#' && !begun:
			break scan
		case r == '\'' || r == '"':
			begun, quoted = true, r
		default:
			begun = true
			word.WriteRune(r)
		}
	}
	switch {
	case quoted != 0:
		return nil, fmt.Errorf("%w: the closing quote %c is missing", config.ErrUsage, quoted)
	case escaped:
		return nil, fmt.Errorf("%w: the line ends with a backslash: write the command on one line", config.ErrUsage)
	case begun:
		words = append(words, word.String())
	}
	return words, nil
}

// expands reports whether a shell expands a dollar sign that precedes rest. quoted is the open
// quote, or 0.
func expands(rest string, quoted rune) bool {
	if rest == "" {
		return false
	}
	c := rest[0]
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || strings.IndexByte("0123456789_{([@*#?-$!", c) >= 0 ||
		quoted == 0 && (c == '\'' || c == '"')
}

// lookupFlag returns the flag of c that word names as --name or -n, or nil.
func lookupFlag(c *cobra.Command, word string) *pflag.Flag {
	if name, long := strings.CutPrefix(word, "--"); long {
		return c.Flags().Lookup(name)
	}
	if len(word) == 2 && word[0] == '-' {
		return c.Flags().ShorthandLookup(word[1:])
	}
	return nil
}

// cutArgument splits text after its first Erlang term or, if it does not start with a term, after
// its first word.
func cutArgument(text string) (arg, rest string, err error) {
	word, afterWord := cutWord(text)
	isWord := !strings.ContainsAny(text[:min(len(text), 1)], termOpeners)
	_, rest, err = term.ParsePrefix(text)
	switch {
	case isWord && (err != nil || strings.Contains(word, "%")): // the % of 50% does not start a comment
		return word, afterWord, nil
	case err != nil:
		return "", "", fmt.Errorf("%w: %s is not an Erlang term: %w", config.ErrUsage, quote(text), err)
	}
	return strings.TrimSpace(text[:len(text)-len(rest)]), rest, nil
}

// termOpeners are the characters that start a term other than a word or a number, or a malformed
// term.
const termOpeners = "{[<\"'#~$]})"

// endOfLine matches a word or number with what may end a line, as in Erlang's shell: a full stop
// and a comment. The comment follows a space and is not empty, so 50% and 50 % do not match.
var endOfLine = regexp.MustCompile(`^(\S+?) *\.?(\s+%.*\S)?$`)

// trimLineEnd removes the full stop and the comment from the last argument of a line, if that is a
// word or a number. term.ParseStrict accepts them only after other terms. rest is the text that
// follows arg.
//
// The line may also be meant as text, as in 50 % off. It is therefore an error unless a full stop
// or %% shows that the sender knows Erlang's syntax.
func trimLineEnd(arg, rest string) (string, error) {
	found := endOfLine.FindStringSubmatch(arg)
	if rest != "" || found == nil || strings.ContainsAny(arg[:1], termOpeners) {
		return arg, nil
	}
	if _, err := term.ParseStrict(found[1]); err != nil {
		return arg, nil
	}
	end := strings.TrimSpace(arg[len(found[1]):])
	if strings.HasPrefix(end, "%") && !strings.HasPrefix(end, "%%") {
		return "", fmt.Errorf("%w: %s would be read as %s and a comment; write text in double quotes, and a comment after %%%%",
			config.ErrUsage, quote(arg), shorten(found[1]))
	}
	return found[1], nil
}

// unknownCommandText returns the message for an unknown command, with a suggestion if there is one.
func unknownCommandText(root *cobra.Command, word string) string {
	text := "unknown command " + quote(word)
	if c, _, err := rootCommand().Find([]string{word}); err == nil && c.HasParent() { // such as lock
		return text + " in this shell; run it from your system shell as " + progname.Name + " " + word
	}
	if root.Flags().Lookup(word) != nil {
		return text + "; did you mean --" + word + "?"
	}
	root.SuggestionsMinimumDistance = min(2, len(word)-1) // any word is within distance 2 of a short one
	near := root.SuggestionsFor(word)
	slices.Sort(near)
	if begins := slices.DeleteFunc(slices.Clone(near), func(name string) bool { return name[0] != word[0] }); len(begins) > 0 {
		near = begins
	}
	if synonyms := commandsSuggestedFor(commandsByGroup(root), word); len(synonyms) > 0 {
		near = synonyms
	}
	if len(near) > 0 {
		return text + "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return text + "; \"help\" lists the commands"
}

// commandsSuggestedFor returns the names of the commands and their subcommands that list word in
// SuggestFor.
func commandsSuggestedFor(commands []*cobra.Command, word string) (names []string) {
	for _, c := range commands {
		if slices.Contains(c.SuggestFor, word) {
			names = append(names, commandName(c))
		}
		names = append(names, commandsSuggestedFor(c.Commands(), word)...)
	}
	return names
}

// complete returns the completions of the last word of a line.
func (s *session) complete(line string) (words []string) {
	if s.local != nil {
		rest, err := s.local.parseAt(line)
		if err != nil || rest == "" && line != "" {
			return nil
		}
		line = rest
	}
	root := s.shellCommands()
	before := strings.Fields(line)
	last := line[strings.LastIndexAny(line, " \t")+1:]
	if last != "" {
		before = before[:len(before)-1]
	}
	if len(before) == 0 {
		for _, c := range commandsByGroup(root) {
			words = append(words, c.Name())
		}
	} else if c, args, err := root.Find(before); err == nil && c != root {
		c.SetContext(context.Background())
		if len(args) == 0 {
			for _, below := range c.Commands() {
				words = append(words, below.Name())
			}
		}
		if c.ValidArgsFunction != nil && !strings.HasPrefix(last, "-") {
			words, _ = c.ValidArgsFunction(c, args, last)
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !slices.Contains(before, "--"+f.Name) && strings.HasPrefix(last, "-") {
				words = append(words, "--"+f.Name)
			}
		})
	}
	for i := range words {
		words[i], _, _ = strings.Cut(words[i], "\t") // drop the description
	}
	return slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, last) })
}

// trimIndent removes the spaces at the start of text. Those at its end may belong to a value.
func trimIndent(text string) string { return strings.TrimLeftFunc(text, unicode.IsSpace) }

// cutWord splits text after its first word.
func cutWord(text string) (word, rest string) {
	if i := strings.IndexFunc(text, unicode.IsSpace); i >= 0 {
		return text[:i], text[i:]
	}
	return text, ""
}

// quote formats user input for a message: shortened, in quotes, and with control characters
// escaped.
func quote(text string) string {
	if strings.Contains(text, `"`) {
		return "'" + shorten(text) + "'"
	}
	return `"` + shorten(text) + `"`
}

func shorten(text string) string { return status.OneLine(truncate(text, 40)) }

// truncate shortens text to limit characters, and appends "..." if it was longer.
func truncate(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit]) + "..."
	}
	return text
}
