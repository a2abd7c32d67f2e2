// Package dist implements the Erlang distribution protocol for ergo v2 (v1.999.224) nodes. It replaces
// ergo's network stack through node.Options. Go nodes and nodes of OTP 25 and later form one cluster, every
// Erlang term passes through unchanged, and no peer or network fault blocks an actor. The tests run against
// OTP 25 and 27; they were run once against OTP 29.
//
// # Usage
//
//	wire, n, err := dist.Start(ctx, "a@127.0.0.1", node.Options{}, dist.Options{Cookie: "secret"})
//	...
//	wire.Connect("b@127.0.0.1")  // dials now, and redials whenever the connection is down
//	events := wire.Subscribe()   // connection up and down events, in order
//
// Start combines New, Plug, node.StartWithContext and Attach. An application that starts its own node calls
// them individually. Processes find their node's Wire in their environment, under EnvKey. Do not use
// ergo.StartNode: its system processes reply incorrectly to Erlang nodes.
//
// # Connections
//
// A connection exists only because one of the two nodes requested it: Connect maintains one, Allow opens
// one on demand when a process sends, and Dial makes a single attempt. The ergo runtime never dials: its
// own Connect fails immediately, as does a send to a disconnected node. Link distinguishes a restarted peer
// from its previous incarnation. Nodes are hidden: Erlang lists them in nodes(hidden), and global ignores
// them.
//
// Nodes that ergo.StartNode has started connect in both directions, so a cluster can migrate one node at a
// time; see Wire.IsErgo.
//
// Each connection has one reader and one writer, so messages between two processes arrive in order. Large
// messages are fragmented, and application frames (HandleFrames) are interleaved with the fragments. A peer
// that does not read is disconnected once Options.QueueBytes are queued for it. A peer that sends nothing
// for the silence timeout (Options.Silence) is disconnected too. Idle peers are probed, so the timeout
// detects a suspended process as well as a network partition.
//
// # Authentication
//
// Both sides prove that they know Options.Cookie or, during cookie rotation, one of Options.FormerCookies.
// Options.AllowNodes restricts which nodes may connect. With Options.TLS, both sides use TLS 1.3 and
// present a certificate for the host in their node name; Certificates returns the expiry times. If two
// running nodes have the same name, only the one that started first is accepted, and Twins reports both.
// Rejected handshakes are logged with their cause and counted in Stats. A node that cannot start returns
// ErrNameTaken, ErrPortTaken, ErrName or ErrOptions.
//
// # Messages
//
//   - gen_server calls, casts and replies arrive in ergo's usual form, with the request or reply as Raw;
//   - any other message that is a binary arrives as []byte;
//   - anything else arrives as Raw. Options.Plain overrides the last two cases.
//
// Raw is one complete term in the external term format; package term decodes it. A process can send any
// value that term.Encode accepts; a []byte or a Raw costs one copy.
//
// gen.MessageDown, gen.MessageExit and ergo's other messages behave as usual. Monitoring a process of an
// earlier incarnation of a node yields a DOWN with the reason "incarnation". DOWN and EXIT messages are
// never lost, even if the mailbox is full or the process exits while the monitor is being set up. Other
// messages for a full mailbox are buffered, up to Options.ParkBytes across all processes.
//
// A few exit reasons of local processes, such as normal, shutdown and killed, reach Erlang nodes as atoms.
// All others are sent as binaries, because Erlang never garbage-collects atoms.
//
// Newer OTP versions have term types that older ones cannot decode, such as the native records of OTP 29.
// Such a term arrives in a Raw that term.Decode rejects, and cannot be sent. If a reply cannot be sent, the
// caller's gen_server:call exits with the error.
//
// Registered names work with or without Elixir's prefix: a message for 'Elixir.PaxosKV.Proposer' is
// delivered to "PaxosKV.Proposer" if only the latter is registered.
//
// # Addresses
//
// Options.Addresses and SetAddress configure static addresses. Other nodes are looked up in EPMD (the
// Erlang port mapper) on their host, unless EPMD is disabled. On a host without EPMD, the first node runs
// an embedded one, and another node takes over when that node stops; see package epmd.
//
// # Workarounds for ergo
//
// The package works around these defects of the ergo runtime:
//
//   - a DOWN that arrives before ergo has recorded the monitor;
//   - a process linked to two processes on one node;
//   - monitors and links that outlive their connection;
//   - monitors on a name registered with RegisterName;
//   - repeating references;
//   - concurrent node-down events.
//
// There is no workaround for Process.MonitorNode, which can crash the program. Use Wire.Subscribe instead.
package dist
