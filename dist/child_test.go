package dist_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/spawn"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// childConfig is what a child is started with.
type childConfig struct {
	Name    string
	Cookie  string
	Former  []string      // further cookies
	Silence time.Duration // 0 selects expect.Silence
	Listen  string
	EPMD    uint16 // EPMD port; 0 disables EPMD
	Fixed   bool   // EPMD.Fixed
	Queue   int
	Frame   int           // MaxFrame
	Shake   time.Duration // HandshakeTimeout
	Allow   []string
	Polite  bool // GiveWay
	TLSDir  string
	TLSBy   string // the callback that the certificate comes from; see childTLSBy
	Verbose bool   // log verbosely, for tests that read the log
}

// childNode is the state of a child.
type childNode struct {
	config childConfig
	wire   *dist.Wire
	node   node.Node
	agent  gen.Process
	mu     sync.Mutex
	events []string
	procs  map[string]gen.Process
}

// serveChild reports whether this process is a child. If so, it first runs a node until the parent
// closes standard input.
func serveChild() bool {
	c := &childNode{procs: map[string]gen.Process{}}
	if !spawn.Serve(childEnv, func(config childConfig) (any, error) { c.config = config; return c, nil }) {
		return false
	}
	c.node.Stop()
	c.wire.Stop()
	return true
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (c *childNode) start() error {
	config, level := c.config, slog.LevelError+1
	if config.Verbose {
		level = slog.LevelInfo
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level})).With("node", config.Name)
	o := dist.Options{
		Cookie:     config.Cookie,
		Silence:    cmp.Or(config.Silence, expect.Silence),
		Listen:     config.Listen,
		EPMD:       dist.EPMD{Off: config.EPMD == 0, Port: config.EPMD, Fixed: config.Fixed},
		QueueBytes: config.Queue,
		MaxFrame:   config.Frame,
		AllowNodes: config.Allow,

		FormerCookies: config.Former,
		GiveWay:       config.Polite,
		Log:           log,

		HandshakeTimeout: config.Shake,
	}
	if o.Cookie == "" {
		o.Cookie = "secret"
	}
	if config.TLSDir != "" {
		o.TLS = childTLSBy[config.TLSBy](config.TLSDir)
	}
	var err error
	c.wire, c.node, err = dist.Start(context.Background(), config.Name, node.Options{System: node.System{DisableAnonMetrics: true}}, o)
	if err != nil {
		return err
	}
	events := c.wire.Subscribe()
	go func() {
		for e := range events.C {
			c.mu.Lock()
			c.events = append(c.events, fmt.Sprintf("%s %v", e.Peer.Name, e.Up))
			c.mu.Unlock()
		}
	}()
	c.agent, err = c.node.Spawn("agent", gen.ProcessOptions{MailboxSize: 60000}, &agent{})
	c.procs["agent"] = c.agent
	return err
}

// args are the arguments of a command.
type args = []json.RawMessage

// arg reads one argument; one that was left out is zero.
func arg[T any](a args, i int) (v T) {
	if i < len(a) {
		must(json.Unmarshal(a[i], &v))
	}
	return v
}

// linkTo holds the results of Wire.Link, and whether the environment has the same Wire.
type linkTo struct {
	Creation uint32
	Serial   uint64
	Env      bool
}

// Run runs one command, whose name is the first argument.
func (c *childNode) Run(request []byte, result *[]byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	var call args
	must(json.Unmarshal(request, &call))
	v, err := c.run(arg[string](call, 0), call[1:])
	if err == nil {
		*result, err = json.Marshal(v)
	}
	return err
}

// run runs a command of the Wire or of a process.
func (c *childNode) run(command string, a args) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	name := func() string { return arg[string](a, 0) }
	switch command {
	case "start": // the result is the port
		if err := c.start(); err != nil {
			return nil, err
		}
		return c.wire.Port(), nil
	case "address":
		c.wire.SetAddress(name(), arg[string](a, 1))
	case "connect":
		return nil, c.wire.Connect(name())
	case "allow":
		return nil, c.wire.Allow(name())
	case "dial":
		return nil, c.wire.Dial(ctx, name())
	case "wait":
		return nil, c.wire.Wait(ctx, name())
	case "disconnect":
		c.wire.Disconnect(name())
	case "link to":
		var l linkTo
		l.Creation, l.Serial = c.wire.Link(name())
		found, _ := c.agent.Env(dist.EnvKey).(*dist.Wire)
		l.Env = found == c.wire
		return l, nil
	case "trouble":
		texts := make(map[string]string)
		for name, err := range c.wire.Trouble() {
			texts[name] = err.Error()
		}
		return texts, nil
	case "contacts":
		return c.wire.Contacts(), nil
	case "knocks":
		return len(c.wire.Knocks()), nil
	case "validity":
		return c.wire.Certificates(), nil
	case "twins":
		return c.wire.Twins(), nil
	case "peers":
		return c.wire.Peers(), nil
	case "stats":
		return c.wire.Stats(), nil
	case "events":
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.events, nil
	case "core": // the number of monitors and links in ergo's tables
		s := c.node.Stats()
		return s.MonitorsByPid + s.MonitorsByName + s.Links, nil
	case "heap": // bytes of the heap that are in use after a collection
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapInuse, nil
	case "call": // NODE TEXT: a gen_server call to the agent there
		return c.call(name(), arg[string](a, 1))
	case "burst": // NODE NAME N SIZE
		return c.burst(gen.ProcessID{Node: name(), Name: arg[string](a, 1)}, arg[int](a, 2), arg[int](a, 3)), nil
	case "spawn": // KEY NAME MAILBOX: another agent; the result is its pid
		p, err := c.node.Spawn(arg[string](a, 1), gen.ProcessOptions{MailboxSize: arg[uint16](a, 2)}, &agent{})
		if err != nil {
			return nil, err
		}
		c.procs[name()] = p
		return p.Self(), nil
	default:
		return c.runIn(c.procs[name()], command, a[1:])
	}
	return nil, nil
}

// runIn runs a command of a process, whose key is the first argument.
func (c *childNode) runIn(p gen.Process, command string, a args) (any, error) {
	switch command {
	case "pid":
		return p.Self(), nil
	case "alias":
		return p.CreateAlias()
	case "log": // what it has received
		return p.DirectWithTimeout(func(p *gen.ServerProcess) (any, error) { return p.State.(*agentState).log, nil }, 20)
	case "watch": // PID
		p.MonitorProcess(arg[etf.Pid](a, 0))
	case "watchname": // NODE NAME
		p.MonitorProcess(gen.ProcessID{Node: arg[string](a, 0), Name: arg[string](a, 1)})
	case "watchnode": // NODE: ergo's own node monitor
		p.MonitorNode(arg[string](a, 0))
	case "link":
		return nil, p.Link(arg[etf.Pid](a, 0))
	case "unlink":
		return nil, p.Unlink(arg[etf.Pid](a, 0))
	case "trap":
		p.SetTrapExit(true)
	case "register": // NAME: another name
		return nil, c.node.RegisterName(arg[string](a, 0), p.Self())
	case "end": // REASON
		// The process exits by itself. After ergo's Exit, its reason could be "kill" unless it is
		// waiting for a message at that moment.
		if reason := arg[string](a, 0); reason == "kill" {
			p.Kill()
		} else {
			must(c.agent.Send(p.Self(), end{reason}))
		}
		p.Wait()
	default:
		return nil, fmt.Errorf("unknown command %q", command)
	}
	return nil, nil
}

func (c *childNode) call(node, text string) (any, error) {
	return c.agent.DirectWithTimeout(func(p *gen.ServerProcess) (any, error) {
		v, err := p.CallWithTimeout(gen.ProcessID{Node: node, Name: "agent"}, text, 5)
		if err != nil {
			return nil, err
		}
		return show(v), nil
	}, 20)
}

// burst sends n binaries of a size, each starting with its number.
func (c *childNode) burst(to gen.ProcessID, n, size int) (failed int) {
	for i := range n {
		b := make([]byte, size)
		copy(b, strconv.Itoa(i)+"|")
		if c.agent.Send(to, b) != nil {
			failed++
		}
	}
	return failed
}
