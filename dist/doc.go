// Package dist implements the Erlang distribution protocol for ergo v2 (v1.999.224) nodes. It
// replaces ergo's network stack through node.Options. Go nodes and nodes of OTP 25 and later form
// one cluster. The tests run against OTP 25, OTP 27 and the newest release.
//
// # Usage
//
// An existing ergo program replaces ergo.StartNode, and keeps its actors and options:
//
//	n, err := dist.StartNode("a@127.0.0.1", cookie, node.Options{})
//
// With Start, every Erlang term passes through unchanged, and no peer or network fault blocks an
// actor:
//
//	wire, n, err := dist.Start(ctx, "a@127.0.0.1", node.Options{}, dist.Options{Cookie: cookie})
//	...
//	wire.Connect("b@127.0.0.1")  // dials now, and redials whenever the connection is down
//	events := wire.Subscribe()   // connection up and down events, in order
//
// Both refuse an empty cookie. A node that listens beyond loopback needs TLS or Options.Plaintext.
//
// Start combines New, Plug, node.StartWithContext and Attach. An application that starts its own
// node calls them individually. Processes find their node's Wire in their environment, under
// EnvKey. Do not pass plugged options to ergo.StartNode: its system processes reply incorrectly to
// Erlang nodes.
//
// # StartNode
//
// StartNode is Start with Options.DropIn. The other sections describe Start; on a DropIn node, the
// application's processes follow ergo's rules instead:
//
//   - Messages pass through package etf, so registered types, gen.Stage, gen.Saga and gen.Raft
//     work. A term that etf cannot handle, or would silently alter, costs one message and a log
//     line. Raw and the other types of package term are sent exactly, also inside the tuples, lists
//     and maps of package etf.
//   - A send, link, monitor or remote spawn dials a disconnected node, and waits for at most
//     Options.HandshakeTimeout. A sender also waits while the peer has a backlog.
//   - A linked process's normal exit ends a process that does not trap exits. Exit reasons are sent
//     as atoms.
//
// The store's processes keep the rules of Start. What they send to the application's processes is
// decoded by package term, like a local reply.
//
// Some differences from ergo's own network stack remain. Erlang lists the node in nodes(hidden). A
// message is limited to Options.MaxFrame. Process.NodeUptime is meaningless, because ergo derives
// it from the creation, which is random here; use Node.Uptime. The applications system_app and
// erlang have no processes.
//
// # Settings in node.Options
//
// Every start function applies Listeners, TLS, Flags, Compression, Creation, Registrar and
// StaticRoutesOnly, and the node's static routes and remote spawn work. Of ergo's own Handshake and
// Proto it applies Timeout and MaxMessageSize; it accepts both handshake versions, and dials with
// version 6. Settings that only tune ergo's stack, such as its queue lengths, are logged as having
// no effect. Proxies, Ergo Cloud, and other implementations of Handshake and Proto return
// ErrOptions. ergo's anonymous metrics are always disabled. Registrar and StaticRoutesOnly turn
// EPMD off. A fixed Creation must differ between starts, or peers cannot distinguish the
// incarnations.
//
// node.Options.TLS is used as given, so it requires a client certificate only if its ClientAuth
// does. Start then dials only with TLS, and rejects a configuration without a certificate.
// StartNode follows ergo instead, so that a cluster can enable TLS node by node. Options.TLS is
// stricter, and setting both returns ErrOptions; see docs/operating/tls.md.
//
// # Connections
//
// A connection exists only because one of the two nodes requested it: Connect maintains one, Allow
// opens one on demand when a process sends, and Dial and Node.Connect make a single attempt. A send
// to a disconnected node fails immediately. Link distinguishes a restarted peer from its previous
// incarnation. Nodes are hidden: Erlang lists them in nodes(hidden), and global ignores them.
//
// Nodes that ergo.StartNode has started connect in both directions, so a cluster can migrate one
// node at a time; see Wire.IsErgo.
//
// Each connection has one reader and one writer, so messages between two processes arrive in order.
// Large messages are fragmented, and application frames (HandleFrames) are interleaved with the
// fragments. A peer that does not read is disconnected once Options.QueueBytes are queued for it. A
// peer that sends nothing for the silence timeout (Options.Silence) is disconnected too. Idle peers
// are probed, so the timeout detects a suspended process as well as a network partition.
//
// # Authentication
//
// Both sides prove that they know Options.Cookie or, during cookie rotation, one of
// Options.FormerCookies. Options.AllowNodes and Options.AllowFile restrict which nodes may connect.
// With Options.TLS, both sides use TLS 1.3 and present a certificate for the host in their node
// name; Certificates returns the expiry times. If two running nodes have the same name, only the
// one that started first is accepted, and Twins reports both. Rejected handshakes are logged with
// their cause and counted in Stats. A node that cannot start returns ErrNameTaken, ErrPortTaken,
// ErrName or ErrOptions.
//
// # Messages
//
//   - gen_server calls, casts and replies arrive in ergo's usual form, with the request or reply as
//     Raw;
//   - any other message that is a binary arrives as []byte;
//   - anything else arrives as Raw. Options.Plain overrides the last two cases.
//
// Raw is one complete term in the external term format; package term decodes it. A process can send
// any value that term.Encode accepts; a []byte or a Raw costs one copy.
//
// gen.MessageDown, gen.MessageExit and ergo's other messages behave as usual. Monitoring a process
// of an earlier incarnation of a node yields a DOWN with the reason "incarnation". DOWN and EXIT
// messages are never lost, even if the mailbox is full or the process exits while the monitor is
// being set up. Other messages for a full mailbox are buffered, up to Options.ParkBytes across all
// processes.
//
// A few exit reasons of local processes, such as normal, shutdown and killed, reach Erlang nodes as
// atoms. All others are sent as binaries, because Erlang never garbage-collects atoms.
//
// Newer OTP versions have term types that older ones cannot decode, such as the native records of
// OTP 29. Such a term arrives in a Raw that term.Decode rejects, and cannot be sent. If a reply
// cannot be sent, the caller's gen_server:call exits with the error.
//
// Registered names work with or without Elixir's prefix: a message for 'Elixir.PaxosKV.Proposer' is
// delivered to "PaxosKV.Proposer" if only the latter is registered.
//
// # Addresses
//
// Options.Addresses and SetAddress configure static addresses, as do ergo's static routes. Other
// nodes are looked up in EPMD (the Erlang port mapper) on their host, unless EPMD is disabled. On a
// host without EPMD, the first node runs an embedded one, and another node takes over when that
// node stops; see package epmd.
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
//   - concurrent node-down events, also those that Process.MonitorNode causes.
package dist
