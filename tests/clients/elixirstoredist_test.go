package clients

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// useStore starts the store with the options in STORE, and uses a key that is tied to this VM.
const useStore = `
Process.flag(:trap_exit, true)
{options, _} = Code.eval_string(System.get_env("STORE"))

case PaxosKV.Client.Store.start_link(options) do
  {:ok, _} ->
    IO.inspect(Node.list(:hidden))
    if Node.list(:hidden) != [], do: IO.inspect(PaxosKV.Client.put(:key, :stored, pid: self(), timeout: 30_000))

  {:error, {exception, _}} ->
    IO.puts(Exception.message(exception))
end

Logger.flush()
`

// tlsDistConf is a file for -ssl_dist_optfile, with a placeholder for the TLS version.
const tlsDistConf = `[{server, [{certfile, "cert.pem"}, {keyfile, "key.pem"}]},
 {client, [{certfile, "cert.pem"}, {keyfile, "key.pem"}, {verify, verify_none}, {versions, ['tlsv%s']}]}].`

// With each setting of the VM's distribution, the store works or its error has the cause.
func TestElixirStoreFollowsDistributionSettings(t *testing.T) {
	beam.Need(t, beam.Elixir)
	parts.Long(t)
	parts.ElixirStore.SkipIfOmitted(t)
	t.Parallel()
	const (
		works   = "{:ok, :stored}"
		private = "private: true"
		named   = `name: "store", in_memory: true, size: 1, wait: 30_000`
		v4      = "-name app@127.0.0.1 "
		v6      = "-proto_dist inet6_tcp -name app@::1 "
		tls     = v4 + "-proto_dist inet_tls -ssl_dist_optfile DIR/tls"
		files   = private + ", args: ~w(--tls-cert cert.pem --tls-key key.pem --tls-ca ca.pem)"
	)
	// DIR is the working directory, PORT is a free port, and EPMD is that of an EPMD.
	cases := []struct{ name, flags, options, want string }{
		{"IPv6", v6, private, works},
		{"IPv6, named", v6, named + `, join: [:"store@::1", :"other@::1"], args: ~w(--ignore-refusals)`, works},
		{"IPv6, not distributed", "-proto_dist inet6_tcp", private, works},
		{"IPv6, store on IPv4", v6, `name: "store@127.0.0.1", in_memory: true`, "without an IPv6 address"},
		{"IPv4, store on IPv6", v4, `name: "store@::1", in_memory: true`, "-proto_dist inet6_tcp"},
		{"short name", "-sname app@localhost", named, works},
		{"short name, long store", "-sname app@localhost", `name: "store@127.0.0.1", in_memory: true`, "has a long name"},
		{"TLS", tls + "1.3", files, works},
		{"TLS 1.2", tls + "1.2", files, "enables TLS 1.3"},
		{"TLS, store without", tls + "1.3", private, "does not use TLS"},
		{"one port for all nodes", v4 + "-erl_epmd_port PORT -start_epmd false", private, "-erl_epmd_port"},
		{"one port for all nodes, two addresses", v4 + "-erl_epmd_port PORT -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
			`name: "store@127.0.0.2", in_memory: true, size: 1, args: ~w(--no-epmd --port PORT)`, works},
		{"EPMD port as an argument", v4 + "-epmd_port EPMD -start_epmd false", private, works},
		{"not listening", v4 + "-dist_listen false -start_epmd false", named, works},
		{"port range and interface", v4 + "-kernel inet_dist_listen_min PORT inet_dist_listen_max PORT inet_dist_use_interface {127,0,0,1}", named, works},
		{"no automatic connections", v4 + "-hidden -connect_all false -kernel dist_auto_connect never", private, works},
		{"unusual name and cookie", `-name My-app_1@127.0.0.1 -setcookie "'a b=$%#'"`, named, works},
		{"cookie for one node", v4 + "-setcookie store@127.0.0.1 other", named, works},
		{"cookie beyond ASCII", v4 + "-setcookie é", private, "printable ASCII"},
		{"empty cookie", v4, `private: Node.set_cookie(:"")`, "cookie of this VM is empty"}, // the call returns true
		{"private, short name", "-sname app@localhost", private, works},
		{"private, VM on another address", "-name app@127.0.0.2 -dist_listen false -start_epmd false", private, `@127.0.0.1"]`},
		{"no storage", v4, `name: "store"`, "`in_memory: true`"},
		{"beyond loopback", v4, named + ", args: ~w(--listen 0.0.0.0)", "`plaintext: true`"},
		{"not distributed, named", "", named, "not distributed"},
	}
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		dir := o.Dir(t, cluster.Program(t))
		o.Install(t, erlclient.MixLibs, dir+"/lib")
		p := &mixProject{t: t, o: o, dir: dir}
		p.run("chmod +x node")
		o.Write(t, dir+"/use.exs", useStore)
		for _, version := range []string{"1.2", "1.3"} {
			o.Write(t, dir+"/tls"+version, fmt.Sprintf(tlsDistConf, version))
		}
		ca := certs.New(t)
		issued := ca.Issue(t.TempDir(), ca)
		for _, name := range []string{"/cert.pem", "/key.pem", "/ca.pem"} {
			o.Write(t, dir+name, beam.OTP{}.Read(t, issued+name))
		}
		for _, c := range cases {
			if strings.Contains(c.flags, "localhost") && o != beam.All()[0] { // a chroot may have no /etc/hosts
				continue
			}
			t.Run(c.name, func(t *testing.T) {
				free := ports.Free(t, 2)
				p := &mixProject{t: t, o: o, dir: dir, epmd: uint16(free[0])}
				startErlangEPMD(t, p)
				fill := strings.NewReplacer("DIR", dir, "EPMD", fmt.Sprint(free[0]), "PORT", fmt.Sprint(free[1])).Replace
				p.env = []string{"PAXOSKV_BINARY=node", "ERL_LIBS=lib", "STORE=[" + fill(c.options) + "]", "ERL_FLAGS=" + fill(c.flags)}
				line := `elixir -e 'Code.eval_file("use.exs")'` // running the script would load the compiler
				if strings.Contains(c.flags, "EPMD") {
					line = "unset ERL_EPMD_PORT; " + line
				}
				require.Contains(t, p.run(line), c.want)
			})
		}
	})
}

// startErlangEPMD runs Erlang's EPMD for a project, so that its VMs start no daemon that outlives
// the test.
func startErlangEPMD(t *testing.T, p *mixProject) {
	open(t, p.command("exec epmd -address 127.0.0.1,::1"))
	expect.Eventually(t, "EPMD listens", func() bool {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", p.epmd))
		return err == nil && conn.Close() == nil
	})
}
