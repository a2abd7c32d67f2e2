package main

import (
	"bytes"
	"context"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/shell"
	"github.com/paxoskv/paxoskv/internal/base/progname"
)

// newSession returns the session of a shell script, without a cluster.
func newSession() *session {
	return &session{cfg: &config.Config{Host: "h"}, shell: true, reply: &scriptReply{}, errs: &bytes.Buffer{},
		targets: func(context.Context) ([]string, error) { return nil, outcomes["node_down"] }}
}

// A line means the same as the command line. Options without dashes are accepted for scripts
// written for release 0.1.
func TestShellLinesParseToArguments(t *testing.T) {
	for line, want := range map[string]string{
		"get lang":                            "get|--|lang",
		"  get   lang\t":                      "get|--|lang",
		"put {a, b} [c, 'd e']":               "put|--|{a, b}|[c, 'd e']",
		"put\u00a0a\u00a0b\u00a0--new":        "put|--new|--|a|b", // as copied from a page
		"./node put\u00a0a\u00a0b":            "put|a|b",
		"put a -5":                            "put|--|a|-5",
		"put a b --until +1h --new":           "put|--until=+1h|--new|--|a|b",
		"put --new a b":                       "put|--new|--|a|b",
		"put a b --key={x, y} --bucket other": "put|--key={x, y}|--bucket=other|--|a|b",
		"put until bucket until +5s":          "put|--until=+5s|--|until|bucket",
		"put a b pid #Pid<n@h.5.0.6> node n2@h key k until 6000 no_quorum return": "put|--pid=#Pid<n@h.5.0.6>|--node=n2@h|--key=k|--until=6000|--no-quorum=return|--|a|b",
		"get a default [] stale":                  "get|--default=[]|--stale|--|a",
		"get a -o json":                           "get|--output=json|--|a",
		"connect 'n2@h'":                          "connect|--|'n2@h'",
		"bucket Users":                            "bucket|--|Users",
		"put a 'b c' until 2026-12-24T08:00Z":     "put|--until=2026-12-24T08:00Z|--|a|'b c'",
		"put a b c":                               "put|--|a|b|c",
		"put a #{k => [1, 2]} % what it is for":   "put|--|a|#{k => [1, 2]} % what it is for",
		`put <<"a b">> "c \" d"`:                  `put|--|<<"a b">>|"c \" d"`,
		"doctor 1 2 --json":                       "doctor|--json|--|1|2",
		`./node put a '{b, c}' --new  # it's new`: "put|a|{b, c}|--new",
		`./node get '"a b"' -o json`:              `get|"a b"|-o|json`,
		`./node put a "\"b c\\n\"" d\ e '\n'`:     `put|a|"b c\n"|d e|\n`,
		`./node put a$ "5 $" --text`:              "put|a$|5 $|--text",
		"help put":                                "help|--|put",
		"watch timeout --timeout 1s":              "watch|--timeout=1s|--|timeout",
	} {
		args, err := parseLine(newSession().shellCommands(), line)
		require.NoError(t, err, line)
		require.Equal(t, want, strings.Join(args, "|"))
	}
}

// The reply states the cause, and no request is sent.
func TestInvalidLineGetsOneErrorReply(t *testing.T) {
	for line, want := range map[string]string{
		"ptu a b":                    `\"ptu\" | pid or put?`,
		"insert a b":                 "did you mean put?",
		"rm a":                       "kv delete or delete?",
		"swap a b":                   "--rev is missing",
		"swap a b rev 7":             "expected TOKEN.NODE#INCARNATION",
		"renew a rev 7.a@h#1":        "--until is missing",
		"xyzzy":                      `unknown command \"xyzzy\" | \"help\"`,
		"put":                        "KEY is missing | put KEY VALUE",
		"put a":                      "VALUE is missing | put KEY VALUE",
		"lock a -- ./job":            "system shell | " + progname.Name + " lock",
		"put a hello big world":      "quotes | VALUE",
		"put a b --ttl 1h":           `unknown option \"--ttl\" | \"help put\"`,
		"put {a b":                   "not an Erlang term | column 4",
		"put a ]":                    "not an Erlang term",
		`put a "b`:                   `'\"b' | not an Erlang term`,
		"put a b c":                  `unexpected argument \"c\"`,
		"put a b pid":                "pid is missing",
		"put a b stale":              `unexpected argument \"stale\"`,
		"put a b until soon":         "soon | +60s",
		"put a b no_quorum panic":    "expected retry or return",
		"put a b node nobody":        "is not a node",
		"put a -":                    "standard input",
		"resize":                     "N is missing",
		"cluster now":                `unexpected argument \"now\"`,
		"exit now":                   `unexpected argument \"now\"`,
		"connect a":                  "is not a node",
		"watch a":                    "watch never returns",
		"f\x1b[2Jo\x00o":             `f\\x{1B}[2Jo\\x{0}o`,
		strings.Repeat("x", 5000):    strings.Repeat("x", 40) + "...",
		strings.Repeat("x", 1<<20+1): "line | longer",
	} {
		t.Run(line[:min(len(line), 30)], func(t *testing.T) {
			var out bytes.Buffer
			err := newSession().run(context.Background(), line, &out)
			require.ErrorIs(t, err, config.ErrUsage)
			require.True(t, strings.HasPrefix(out.String(), `{error,{bad_command,"`), out.String())
			require.Equal(t, 1, strings.Count(out.String(), "\n"))
			for part := range strings.SplitSeq(want, " | ") {
				require.Contains(t, out.String(), part)
			}
			require.Equal(t, strings.TrimSpace(out.String()), err.Error())
		})
	}
	s := newSession()
	s.local = &localCluster{cfg: s.cfg}
	require.NotContains(t, unknownCommandText(s.shellCommands(), "$"), "did you mean at?")
	var out bytes.Buffer
	require.Error(t, newSession().run(context.Background(), "get a", &out))
	require.ErrorIs(t, newSession().run(context.Background(), "exit", &out), shell.ErrEnd)
	require.Equal(t, "{error,node_down}\nok\n", out.String())
}

func TestUnquotedTextErrorSuggestsQuoting(t *testing.T) {
	s := newSession()
	for _, text := range []string{"user:1", "Bob", "10.0.0.1:80", "/config/db", "my-key", "a@b.c"} {
		_, err := s.parseTerms([]string{text})
		require.ErrorIs(t, err, config.ErrUsage)
		require.ErrorContains(t, err, ` <<"`+text+`">>`)
		require.ErrorContains(t, err, ` "`+text+`"`)
	}
	_, err := s.parseTerms([]string{"{a b}"})
	require.ErrorContains(t, err, "column 4")
	s.shell = false
	_, err = s.parseTerms([]string{"user:1"})
	require.ErrorContains(t, err, `'"user:1"'`)
}

func TestShellHelpMatchesProgramHelp(t *testing.T) {
	s := newSession()
	s.reply = nil
	var shown, program bytes.Buffer
	require.NoError(t, s.run(context.Background(), "help put", &shown))
	c := rootCommand()
	c.SetOut(&program)
	c.SetArgs([]string{"help", "put"})
	require.NoError(t, c.Execute())
	same, _, found := strings.Cut(program.String(), "\nGlobal Flags:")
	require.True(t, found)
	require.Equal(t, strings.TrimSpace(same), strings.TrimSpace(shown.String()))
}

// A command copied from the help must not start with node, which is usually Node.js.
func TestHelpFits80ColumnsAndAvoidsBareNode(t *testing.T) {
	program, shell := rootCommand(), newSession().shellCommands()
	program.InitDefaultHelpCmd()
	nodeJS := regexp.MustCompile(`(?m)("|^ +|\./)node \w`)
	for _, c := range withSubcommands(program, shell) {
		var help bytes.Buffer
		c.SetOut(&help)
		require.NoError(t, c.Help())
		require.NotRegexp(t, nodeJS, help.String())
		for line := range strings.Lines(help.String()) {
			require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimSuffix(line, "\n")), 80, line)
		}
	}
	for _, o := range outcomes {
		require.NotRegexp(t, nodeJS, o.text)
	}
}

func TestShellCompletesCommandsAndFlags(t *testing.T) {
	s := newSession()
	for line, want := range map[string][]string{
		"pu": {"put"}, "x": nil, "x ": nil, "put a b --un": {"--until"}, "put a b --until +1s --un": nil, "get a --st": {"--stale"}, "help res": {"resize"}, "cluster ": nil,
	} {
		require.ElementsMatch(t, want, s.complete(line), line)
	}
	require.Subset(t, s.complete(""), []string{"put", "get", "exit", "help"})
}

func TestCopiedLinesAreNotMisread(t *testing.T) {
	for line, want := range map[string]string{
		`./node put a 'b`: "quote", `./node put a "b`: "quote", `./node put a b\`: "backslash",
		`./node put a $b`: "expand", `./node put a "$b"`: "expand", "./node put a `b`": "expand",
		`./node put a $1`: "expand", `./node put a "${b}"`: "expand", `./node put a $'b'`: "expand",
	} {
		_, err := parseLine(newSession().shellCommands(), line)
		require.ErrorContains(t, err, want, line)
	}
}
