package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"
	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const entityHelp = `
Prints the node on which the entity ID of the kind KIND runs, and the pid of its host. It only reads the store, and
starts nothing. The states are:

  running    a live host owns the entity
  idle       it has stopped, and starts on the next request or for its alarm
  wanted     it is moving or has failed, and a host will start it
  orphaned   its host is gone; it starts like an idle one, or at once if it is remembered
  absent     it has no instance and no state

Without ID it lists the hosts of KIND, which are serving or draining, and without KIND those of all kinds. A table also
has the singletons. The other uses are:

  paxoskv entity --failing          list the failing alarms, and the failing and rejected messages, also for KIND or KIND ID
  paxoskv entity KIND --retry       run the failing alarms and messages now, or with ID those of one entity
  paxoskv entity --rejected         list only the rejected messages, with their requests and reasons, also for KIND or KIND ID
  paxoskv entity --singletons       list the singletons and their nodes, or with a name only that one
  paxoskv entity KIND ID --show     print the saved state, its version, the alarm and its error, without starting the entity
  paxoskv entity KIND ID --delete   stop the entity, and delete its state, its alarm and its timers
  paxoskv entity KIND --list        list the entities that have a saved state, with their versions and alarms
  paxoskv entity KIND --reindex     make a host rebuild the index of alarms and remembered entities
  paxoskv entity KIND --messages    list the pending messages to the kind, or with ID those to one entity
  paxoskv entity TICKET --retry     run a failing or rejected message now
  paxoskv entity TICKET --drop      delete a pending or rejected message, so that it has no effect and its followers run

A rejected message is kept for 30 days, and runs again only if you retry it. To retry or drop all those of a kind or an
entity, add --retry or --drop to KIND [ID] --rejected.

A delete waits for the entity's acknowledged casts. With --force, it kills a callback that has run for the kind's
shutdown time, and drops those casts. It drops the timers that the entity has posted to itself. Other pending messages
stay, and start the entity again, unless you add --drop-messages.

A KIND that has no host and no stored data is an error.

KIND and ID are plain text. For other characters, write KIND as a quoted Erlang atom, and ID as an Erlang string or binary:

  paxoskv entity accounts alice
  paxoskv entity accounts '<<1,2,3>>'`

// entityAction is a use of the command that a flag selects.
type entityAction struct {
	flag, arguments, usage string
	run                    func(a *remoteCommand, ctx context.Context, args entityArgs) error
}

// accepts reports whether the action takes that number of arguments. Brackets mark optional ones.
func (a *entityAction) accepts(arguments int) bool {
	most := len(strings.Fields(a.arguments))
	return arguments <= most && arguments >= most-strings.Count(a.arguments, "[")
}

// entityArgs are the parsed arguments of the command.
type entityArgs struct {
	kind                 etf.Atom
	id                   string
	hasKind, hasID       bool
	ticket               entitykey.Ticket
	hasTicket            bool
	force, dropsMessages bool
}

func (args entityArgs) scope() remote.Scope {
	return remote.Scope{Kind: args.kind, ID: args.id, HasKind: args.hasKind, HasID: args.hasID}
}

// entityActions are flags and not subcommands, because a kind may have any name.
var entityActions = []entityAction{
	{"failing", "[KIND] [ID]", "list the failing alarms, and the failing and rejected messages", (*remoteCommand).listFailing},
	{"retry", "KIND [ID]", "run the failing alarms and messages of the kind or the entity now, or the message with a ticket", (*remoteCommand).retryFailing},
	{"singletons", "[NAME]", "list the singletons and their nodes", (*remoteCommand).listSingletons},
	{"show", "KIND ID", "print the saved state, version and alarm of the entity", (*remoteCommand).showEntity},
	{"delete", "KIND ID", "stop the entity, and delete its state, alarm and timers", (*remoteCommand).deleteEntity},
	{"list", "KIND", "list the entities of the kind that have a saved state", (*remoteCommand).listEntities},
	{"reindex", "KIND", "rebuild the kind's index of alarms and remembered entities", (*remoteCommand).reindexKind},
	{"messages", "KIND [ID]", "list the pending messages to the kind or the entity", (*remoteCommand).listMessages},
	{"drop", "TICKET", "delete the pending or rejected message whose ticket is the argument", (*remoteCommand).dropMessage},
}

func entityCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("table", "kind", "id", "state", "node", "host")
	a.Bucket = bucket.DefaultBucket
	c := clusterCommand(a, "entity [KIND] [ID]", "locate, show, list or delete entities, or find and retry their failing work", entityHelp, nil)
	c.SuggestFor = []string{"entities", "hosts", "singletons"}
	for _, action := range entityActions {
		c.Flags().Bool(action.flag, false, action.usage)
	}
	c.Flags().Bool("rejected", false, "list the rejected messages, or with --retry or --drop, retry or drop them")
	c.Flags().Bool("force", false, "with --delete, kill a long callback even if acknowledged casts are lost")
	c.Flags().Bool("drop-messages", false, "with --delete, also delete the pending messages of other senders")
	c.RunE = func(c *cobra.Command, args []string) error {
		action, err := selectEntityAction(c, len(args))
		if err != nil {
			return err
		}
		parsed, err := parseEntityArgs(action, args)
		if err != nil {
			return err
		}
		parsed.force, _ = c.Flags().GetBool("force")
		parsed.dropsMessages, _ = c.Flags().GetBool("drop-messages")
		switch ctx, isDelete := c.Context(), action != nil && action.flag == "delete"; {
		case parsed.force && !isDelete:
			return fmt.Errorf("%w: --force applies only to --delete", config.ErrUsage)
		case parsed.dropsMessages && !isDelete:
			return fmt.Errorf("%w: --drop-messages applies only to --delete", config.ErrUsage)
		case action != nil:
			return a.withClient(ctx, func() error { return a.runEntityAction(ctx, action, parsed) })
		case !parsed.hasID:
			return a.withClient(ctx, func() error { return a.printHosts(ctx, parsed) })
		}
		return a.run(func(ctx context.Context, _ []string) error { return a.printEntity(ctx, parsed.kind, parsed.id) })(c, args)
	}
	return c
}

// runEntityAction runs an action, unless its kind is unknown.
func (a *remoteCommand) runEntityAction(ctx context.Context, action *entityAction, args entityArgs) error {
	if args.hasKind && strings.Contains(action.arguments, "KIND") {
		if err := a.checkKind(ctx, args.kind); err != nil {
			return err
		}
	}
	return action.run(a, ctx, args)
}

// selectEntityAction returns the action that the flags select, or nil.
func selectEntityAction(c *cobra.Command, arguments int) (selected *entityAction, _ error) {
	for _, action := range entityActions {
		switch isSet, _ := c.Flags().GetBool(action.flag); {
		case !isSet:
		case selected != nil:
			return nil, fmt.Errorf("%w: give only one of --%s and --%s", config.ErrUsage, selected.flag, action.flag)
		default:
			selected = &action
		}
	}
	if isSet, _ := c.Flags().GetBool("rejected"); isSet {
		i := slices.IndexFunc(rejectedActions, func(a entityAction) bool { return selected == nil || a.flag == selected.flag })
		if i < 0 {
			return nil, fmt.Errorf("%w: --rejected applies only to --retry and --drop", config.ErrUsage)
		}
		selected = &rejectedActions[i]
	}
	if selected != nil && !selected.accepts(arguments) {
		return nil, fmt.Errorf("%w: wrong number of arguments; expected: entity %s --%s", config.ErrUsage, selected.arguments, selected.flag)
	}
	return selected, nil
}

// parseEntityArgs parses the arguments that are present. action may be nil.
func parseEntityArgs(action *entityAction, args []string) (parsed entityArgs, err error) {
	if action != nil && action.arguments == "TICKET" {
		parsed.ticket, err = parseTicket(args[0])
		return parsed, err
	}
	if action != nil && action.flag == "retry" && len(args) == 1 {
		parsed.ticket, err = parseTicket(args[0])
		if err == nil {
			parsed.hasTicket = true
			return parsed, nil
		}
	}
	parsed.hasKind, parsed.hasID = len(args) > 0, len(args) > 1
	if parsed.hasKind {
		parsed.kind, err = parseKind(args[0])
	}
	if err == nil && parsed.hasID {
		parsed.id, err = parseEntityID(args[1])
	}
	return parsed, err
}

// parseKind parses plain text, or a quoted atom.
func parseKind(arg string) (etf.Atom, error) {
	var v any = etf.Atom(arg)
	_, err := term.Key(v)
	if strings.HasPrefix(arg, "'") {
		v, err = term.ParseStrict(arg)
	}
	kind, isAtom := v.(etf.Atom)
	if err != nil || !isAtom {
		return "", fmt.Errorf("%w: the kind %s is not an atom: write up to 255 characters of text", config.ErrUsage, quote(arg))
	}
	return kind, nil
}

// parseEntityText parses plain text, a string or a binary. what names the argument.
func parseEntityText(what, arg string) (string, error) {
	if !strings.HasPrefix(arg, "<<") && !strings.HasPrefix(arg, `"`) {
		return arg, nil
	}
	v, err := term.ParseStrict(arg)
	if err != nil {
		return "", fmt.Errorf("%w: the %s %s is not an Erlang string or binary: %w", config.ErrUsage, what, quote(arg), err)
	}
	text, isText := textOf(v)
	if !isText {
		return "", fmt.Errorf("%w: the %s %s is not a sequence of bytes", config.ErrUsage, what, quote(arg))
	}
	return text, nil
}

func parseEntityID(arg string) (string, error) {
	id, err := parseEntityText("id", arg)
	if err != nil {
		return "", err
	}
	if len(id) > entitykey.MaxIDBytes {
		return "", fmt.Errorf("%w: the id has %d bytes, and the limit is %d", config.ErrUsage, len(id), entitykey.MaxIDBytes)
	}
	return id, nil
}

// notRunning has the cause for each state of an entity that does not run.
var notRunning = map[remote.EntityState]string{
	remote.EntityIdle:     "it has stopped, and starts on the next request or for its alarm; --show prints what it has saved",
	remote.EntityWanted:   "it is moving or has failed; if that persists, check the logs of its hosts",
	remote.EntityOrphaned: "its host is gone; \"" + progname.Name + " entity\" lists the hosts that can start it",
	remote.EntityAbsent:   "it has no instance and no state; \"" + progname.Name + " entity KIND --list\" lists the ids",
}

func (a *remoteCommand) printEntity(ctx context.Context, kind etf.Atom, id string) error {
	e, err := a.ReadEntity(ctx, kind, id)
	if err != nil {
		return err
	}
	state, host := e.State, e.Record.Owner.Pid
	cells := []any{termCell{kind}, termCell{[]byte(id)}, state, nil, nil}
	if state != remote.EntityRunning {
		err = notFound("the entity is not running: " + notRunning[state])
		if state == remote.EntityAbsent {
			err = cmp.Or(a.checkKind(ctx, kind), err)
		}
		if a.print.format == "term" { // that format has only the node
			return err
		}
		return cmp.Or(a.print.printOne(nil, cells...), err)
	}
	cells[3], cells[4] = status.OneLine(string(host.Node)), termCell{host}
	return a.print.printOne(host.Node, cells...)
}
