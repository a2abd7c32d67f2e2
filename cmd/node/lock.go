package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/job"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

const lockHelp = `
Acquires the lock KEY, runs COMMAND, and releases KEY when COMMAND and its whole process group have
exited. Of all commands that lock the same key, on any machine, one runs at a time, approximately in order of arrival:

  paxoskv lock nightly -- ./job --verbose
  paxoskv lock nightly --try -- ./job   # unless it is already running

KEY is an Erlang term, so nightly is an atom. The lock /v1/locks/nightly of HTTP is another key, which --text-key
selects. A warning is printed if a key with the same text has a holder when COMMAND starts.

COMMAND runs without a shell. It inherits the terminal, the open files and the environment, plus
PAXOSKV_LOCK_TOKEN, a fencing token that is higher than those of all earlier holders. Pass it to the resource that the
lock protects, which should reject lower ones. A suspended COMMAND keeps the lock. On Linux the lock also covers
descendants in other process groups, unless they start a new session. On Windows it covers only COMMAND itself,
which is killed at once if the lock is lost.

SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2 and SIGALRM are forwarded to the process group, or cancel the wait
for the key. SIGHUP and SIGINT stay ignored if they were, as under nohup; other ignored signals are reset.

COMMAND keeps running while enough members reply to prevent an erasure. If the lock may be lost, as in a partition, or
if this program is killed, the process group receives SIGTERM, and SIGKILL after --grace. Once the key is known to be
erased, it receives SIGKILL at once. COMMAND may overlap with the next holder if --grace is longer or the nodes' silence
timeout is shorter than the default, if the machine is paused, or between the erasure and its detection, as after a
reset of the connections.`

// lockOptions are the flags of the lock command.
type lockOptions struct {
	try, isText bool
	wait, grace time.Duration // wait is 0 for no limit
}

func lockCommand(s *session) *cobra.Command {
	a := s.newRemoteCommand("term")
	var o lockOptions
	c := clusterCommand(a, "lock KEY COMMAND...", "run a command under a distributed lock", lockHelp, nil)
	c.Flags().SetInterspersed(false) // flags after COMMAND belong to COMMAND
	c.Args = func(c *cobra.Command, args []string) error {
		if err := c.ParseFlags(args[min(len(args), 1):]); err != nil {
			return c.FlagErrorFunc()(c, err)
		} else if help, _ := c.Flags().GetBool("help"); help {
			return pflag.ErrHelp
		} else if c.Flags().NArg() == 0 {
			return fmt.Errorf("%w: a key and a command are expected, as in %s lock KEY -- COMMAND", config.ErrUsage, progname.Name)
		}
		return nil
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		key, err := o.key(s, args[0])
		if err != nil {
			return err
		}
		if delegated, status, err := job.Delegate(c.Context()); err != nil {
			return err
		} else if delegated {
			return exit(status)
		}
		keeper, ctx, err := job.NewKeeper(c.Context())
		if err != nil {
			return err
		}
		host, _ := os.Hostname()
		holder := fmt.Appendf(nil, "%s, process %d", host, keeper.WrapperPID())
		return a.withClient(ctx, func() error { return o.run(ctx, a.NewLock(key, holder), keeper, c.Flags().Args()) })
	}
	a.addBucketFlag(c)
	c.Flags().BoolVar(&o.isText, "text-key", false, "take KEY as a text key, as the command kv and HTTP do")
	c.Flags().BoolVar(&o.try, "try", false, "exit with status 6 if the key is locked, instead of waiting")
	c.Flags().Func("wait", "exit with status 6 after this `TIME`, where 0 means --try (default no limit)", o.setWait)
	config.Duration(c.Flags(), &o.grace, "grace", remote.DefaultGrace, "`TIME` between SIGTERM and SIGKILL when COMMAND has to stop, unless the key is erased")
	c.Flags().Lookup("output").Hidden = true
	return c
}

func (o *lockOptions) key(s *session, arg string) (any, error) {
	if o.isText {
		return textKey(arg)
	}
	terms, err := s.parseTerms([]string{arg})
	if err != nil {
		return nil, err
	}
	return terms[0], nil
}

// zeroDuration matches a duration of zero, with or without a unit.
var zeroDuration = regexp.MustCompile(`^0(ms|s|m|h)?$`)

func (o *lockOptions) setWait(text string) (err error) {
	if text = typed.Value(text); zeroDuration.MatchString(text) {
		o.try = true
		return nil
	}
	o.wait, err = typed.Duration(text)
	return err
}

// run acquires the lock, runs the command, and releases the lock. ctx is canceled by a signal
// before the command starts.
func (o lockOptions) run(ctx context.Context, l *remote.Lock, keeper *job.Keeper, command []string) error {
	defer l.Close()
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	if o.wait > 0 {
		defer time.AfterFunc(o.wait, stop).Stop()
	}
	g, err := l.Acquire(waiting, o.try)
	switch {
	case err != nil && ctx.Err() != nil:
		return exit(keeper.Interrupted())
	case err == remote.ErrLocked, err == remote.ErrCanceled:
		return outcome{status: statusTaken, text: err.Error() + ", so the command did not run"}
	case err == remote.ErrUnconfirmed:
		return outcome{status: statusNoQuorum, text: err.Error() + ", so the command did not run; \"" + progname.Name + " doctor\" reports why"}
	case err != nil:
		return err
	}
	kill := make(chan time.Time, 2) // the end of the grace period, and the erasure
	go o.stopOnLoss(g, kill)
	var check sync.WaitGroup // it must not delay the command, because the lock may be lost meanwhile
	check.Go(func() { warnOfOtherForms(context.WithoutCancel(ctx), l.Cluster, l.Key()) })
	token := fmt.Sprintf("%s=%d", config.EnvOf("lock-token"), l.Token())
	result, err := keeper.Run(job.Spec{Command: command, Env: []string{token}, Stop: kill, Grace: o.grace})
	g.Stop()
	if result.Stopped {
		_, loss := g.Wait()
		return fmt.Errorf("the lock was lost: %w", loss)
	}
	l.Unlock(g)
	check.Wait()
	if err != nil {
		return outcome{status: result.Status, text: err.Error()}
	}
	return exit(result.Status)
}

// stopOnLoss sends the times at which the job must be killed. The job has a grace period only while
// the loss is suspected: once the key is erased, the next holder may be running.
func (o lockOptions) stopOnLoss(g *remote.Guard, kill chan<- time.Time) {
	lostAt, loss := g.Wait()
	if loss == nil {
		return
	}
	if loss != remote.ErrErased {
		kill <- lostAt.Add(o.grace)
		go notef(os.Stderr, "the lock may be lost, so the command is stopped: %v", loss) // it may block
	}
	if g.WaitErased() {
		kill <- time.Now()
	}
}

// warnOfOtherForms prints a warning for each key that has the text of the lock's key, and a holder
// or a deadline. Its holder probably means the same lock.
func warnOfOtherForms(ctx context.Context, c *remote.Cluster, key any) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	isHolder := func(o request.Option) bool { return o.IsTie() && !o.Is(request.OptMutable) }
	for _, other := range otherForms(key) {
		e, err := c.Get(ctx, request.GetCall(other.key), request.OptRev, request.OptTies)
		if err != nil && request.ReasonOf(err) != "not_found" {
			return // the guard reports a failure that affects the lock
		}
		if !slices.ContainsFunc(e.Ties, isHolder) {
			continue
		}
		advice := "to share that lock, give that term as KEY"
		if _, isText := other.key.([]byte); isText {
			advice = "to share that lock, as with /v1/locks of HTTP, use --text-key"
		}
		notef(os.Stderr, "warning: the lock %s does not exclude the current holder of another key, %s; %s",
			term.FormatStrict(key), other, advice)
	}
}
