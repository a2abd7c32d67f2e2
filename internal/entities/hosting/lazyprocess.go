package hosting

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// lazyProcess is the process of a typed instance, which starts when a method first needs it. The
// methods of gen.Core need only the node.
type lazyProcess struct {
	gen.Core
	server *typedServer
}

func (p *lazyProcess) get() gen.Process { return p.server.process() }

// Behavior returns the callbacks, for gen.Server.
func (p *lazyProcess) Behavior() gen.ProcessBehavior {
	return loggingServer{p.server, p.server.instance}
}

// PutSyncRequest is the first step of gen.ServerProcess.Call, which works only during a callback.
func (p *lazyProcess) PutSyncRequest(ref etf.Ref) error {
	process := p.get()
	select {
	case <-p.server.awaitsWorker:
	case <-process.Context().Done():
	}
	return process.PutSyncRequest(ref)
}

// The remaining methods only forward.

func (p *lazyProcess) Name() string                          { return p.get().Name() }
func (p *lazyProcess) RegisterName(name string) error        { return p.get().RegisterName(name) }
func (p *lazyProcess) UnregisterName(name string) error      { return p.get().UnregisterName(name) }
func (p *lazyProcess) NodeName() string                      { return p.get().NodeName() }
func (p *lazyProcess) NodeStop()                             { p.get().NodeStop() }
func (p *lazyProcess) NodeUptime() int64                     { return p.get().NodeUptime() }
func (p *lazyProcess) Info() gen.ProcessInfo                 { return p.get().Info() }
func (p *lazyProcess) Self() etf.Pid                         { return p.get().Self() }
func (p *lazyProcess) Direct(request any) (any, error)       { return p.get().Direct(request) }
func (p *lazyProcess) Send(to any, message etf.Term) error   { return p.get().Send(to, message) }
func (p *lazyProcess) Exit(reason string) error              { return p.get().Exit(reason) }
func (p *lazyProcess) Kill()                                 { p.get().Kill() }
func (p *lazyProcess) CreateAlias() (etf.Alias, error)       { return p.get().CreateAlias() }
func (p *lazyProcess) DeleteAlias(alias etf.Alias) error     { return p.get().DeleteAlias(alias) }
func (p *lazyProcess) ListEnv() map[gen.EnvKey]any           { return p.get().ListEnv() }
func (p *lazyProcess) SetEnv(name gen.EnvKey, value any)     { p.get().SetEnv(name, value) }
func (p *lazyProcess) Env(name gen.EnvKey) any               { return p.get().Env(name) }
func (p *lazyProcess) Wait()                                 { p.get().Wait() }
func (p *lazyProcess) WaitWithTimeout(d time.Duration) error { return p.get().WaitWithTimeout(d) }
func (p *lazyProcess) Link(with etf.Pid) error               { return p.get().Link(with) }
func (p *lazyProcess) Unlink(with etf.Pid) error             { return p.get().Unlink(with) }
func (p *lazyProcess) IsAlive() bool                         { return p.get().IsAlive() }
func (p *lazyProcess) SetTrapExit(trap bool)                 { p.get().SetTrapExit(trap) }
func (p *lazyProcess) TrapExit() bool                        { return p.get().TrapExit() }
func (p *lazyProcess) Compression() bool                     { return p.get().Compression() }
func (p *lazyProcess) SetCompression(enabled bool)           { p.get().SetCompression(enabled) }
func (p *lazyProcess) CompressionLevel() int                 { return p.get().CompressionLevel() }
func (p *lazyProcess) SetCompressionLevel(level int) bool    { return p.get().SetCompressionLevel(level) }
func (p *lazyProcess) CompressionThreshold() int             { return p.get().CompressionThreshold() }
func (p *lazyProcess) MonitorNode(name string) etf.Ref       { return p.get().MonitorNode(name) }
func (p *lazyProcess) DemonitorNode(ref etf.Ref) bool        { return p.get().DemonitorNode(ref) }
func (p *lazyProcess) MonitorProcess(process any) etf.Ref    { return p.get().MonitorProcess(process) }
func (p *lazyProcess) DemonitorProcess(ref etf.Ref) bool     { return p.get().DemonitorProcess(ref) }
func (p *lazyProcess) GroupLeader() gen.Process              { return p.get().GroupLeader() }
func (p *lazyProcess) Parent() gen.Process                   { return p.get().Parent() }
func (p *lazyProcess) Context() context.Context              { return p.get().Context() }
func (p *lazyProcess) Children() ([]etf.Pid, error)          { return p.get().Children() }
func (p *lazyProcess) Links() []etf.Pid                      { return p.get().Links() }
func (p *lazyProcess) Monitors() []etf.Pid                   { return p.get().Monitors() }
func (p *lazyProcess) MonitorsByName() []gen.ProcessID       { return p.get().MonitorsByName() }
func (p *lazyProcess) MonitoredBy() []etf.Pid                { return p.get().MonitoredBy() }
func (p *lazyProcess) Aliases() []etf.Alias                  { return p.get().Aliases() }
func (p *lazyProcess) UnregisterEvent(event gen.Event) error { return p.get().UnregisterEvent(event) }
func (p *lazyProcess) MonitorEvent(event gen.Event) error    { return p.get().MonitorEvent(event) }
func (p *lazyProcess) DemonitorEvent(event gen.Event) error  { return p.get().DemonitorEvent(event) }
func (p *lazyProcess) CancelSyncRequest(ref etf.Ref)         { p.get().CancelSyncRequest(ref) }
func (p *lazyProcess) ProcessChannels() gen.ProcessChannels  { return p.get().ProcessChannels() }
func (p *lazyProcess) Spawn(name string, opts gen.ProcessOptions, object gen.ProcessBehavior, args ...etf.Term) (gen.Process, error) {
	return p.get().Spawn(name, opts, object, args...)
}
func (p *lazyProcess) RemoteSpawn(node string, object string, opts gen.RemoteSpawnOptions, args ...etf.Term) (etf.Pid, error) {
	return p.get().RemoteSpawn(node, object, opts, args...)
}
func (p *lazyProcess) RemoteSpawnWithTimeout(timeout int, node string, object string, opts gen.RemoteSpawnOptions, args ...etf.Term) (etf.Pid, error) {
	return p.get().RemoteSpawnWithTimeout(timeout, node, object, opts, args...)
}
func (p *lazyProcess) DirectWithTimeout(request any, timeout int) (any, error) {
	return p.get().DirectWithTimeout(request, timeout)
}
func (p *lazyProcess) SendAfter(to any, message etf.Term, after time.Duration) gen.CancelFunc {
	return p.get().SendAfter(to, message, after)
}
func (p *lazyProcess) SetCompressionThreshold(threshold int) bool {
	return p.get().SetCompressionThreshold(threshold)
}
func (p *lazyProcess) RegisterEvent(event gen.Event, messages ...gen.EventMessage) error {
	return p.get().RegisterEvent(event, messages...)
}
func (p *lazyProcess) SendEventMessage(event gen.Event, message gen.EventMessage) error {
	return p.get().SendEventMessage(event, message)
}
func (p *lazyProcess) WaitSyncReply(ref etf.Ref, timeout int) (etf.Term, error) {
	return p.get().WaitSyncReply(ref, timeout)
}
func (p *lazyProcess) PutSyncReply(ref etf.Ref, term etf.Term, err error) error {
	return p.get().PutSyncReply(ref, term, err)
}
