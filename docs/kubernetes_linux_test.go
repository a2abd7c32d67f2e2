package docs_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/paxoskv/paxoskv/tests/chaos/lan"
	"github.com/paxoskv/paxoskv/tests/cluster"
	"github.com/paxoskv/paxoskv/tests/parts"
	"github.com/paxoskv/paxoskv/tests/spawn"
	"github.com/paxoskv/paxoskv/tests/zone"
)

// manifest is what this test uses of an object of Kubernetes.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		Replicas int
		Ports    []struct {
			Name string
			Port int
		}
		Template struct {
			Spec struct {
				Containers []container
			}
		}
	}
}

type container struct {
	Args      []string
	Env       []struct{ Name, Value string }
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

type probe struct{ Exec struct{ Command []string } }

// pods are machines as Kubernetes makes them of the manifest on the page: each knows its own
// name, and the DNS of the cluster has the records of the service.
type pods struct {
	t       *testing.T
	program string
	lan     *lan.LAN
	objects map[string]manifest
	dir     string // has the files that a pod finds in /etc, and its data
}

const (
	namespace = "default"
	domain    = "kv." + namespace + ".svc.cluster.local"
)

func host(pod int) string { return fmt.Sprintf("kv-%d.%s", pod, domain) }

func TestKubernetesManifestFormsCluster(t *testing.T) {
	parts.Need(t, parts.Network)
	p := &pods{t: t, program: cluster.Program(t), objects: make(map[string]manifest), dir: t.TempDir()}
	for _, b := range blocks(t, "yaml") {
		if b.page != "docs/kubernetes.md" {
			continue
		}
		for each := yaml.NewDecoder(strings.NewReader(b.code)); ; {
			var m manifest
			if each.Decode(&m) != nil {
				break
			}
			p.objects[m.Kind] = m
		}
	}
	n := p.objects["StatefulSet"].Spec.Replicas
	require.Equal(t, 3, n)
	var err error
	p.lan, err = lan.New(n+1, 1) // the last one is the DNS
	require.NoError(t, err)
	t.Cleanup(p.lan.Close)
	p.serveDNS(n)

	p.run(n, "first")
	p.run(n, "second", "--http=:8080", "--http-token=t0ken") // as for Prometheus; all find their data
}

// run runs all pods, until their probes succeed and they have a key more.
func (p *pods) run(n int, key string, more ...string) {
	var running []*spawn.Process
	for pod := range n {
		running = append(running, p.start(pod, append(p.command(pod), more...)...))
	}
	for pod := range n {
		p.succeeds(pod, p.container().Liveness.Exec.Command...)
		p.succeeds(pod, p.container().Readiness.Exec.Command...)
	}
	p.succeeds(0, p.program, "put", key, "1")
	p.succeeds(n-1, p.program, "get", "first")
	p.succeeds(1, p.program, "doctor")
	for _, r := range running {
		r.Kill()
	}
}

func (p *pods) container() container {
	return p.objects["StatefulSet"].Spec.Template.Spec.Containers[0]
}

// command is that of the container.
func (p *pods) command(pod int) []string {
	args := []string{p.program}
	for _, a := range p.container().Args {
		a = os.Expand(strings.NewReplacer("$(", "${", ")", "}").Replace(a), func(name string) string { return p.env(pod)[name] })
		args = append(args, strings.ReplaceAll(a, "=/data", "="+filepath.Join(p.dir, fmt.Sprint("data", pod))))
	}
	return args
}

// env is the environment of the container.
func (p *pods) env(pod int) map[string]string {
	env := map[string]string{"POD": fmt.Sprint("kv-", pod), "NAMESPACE": namespace, "PAXOSKV_COOKIE": "secret"}
	for _, e := range p.container().Env {
		if e.Value != "" {
			env[e.Name] = strings.NewReplacer("$(POD)", env["POD"], "$(NAMESPACE)", namespace).Replace(e.Value)
		}
	}
	return env
}

// start runs a command in a pod.
func (p *pods) start(pod int, command ...string) *spawn.Process {
	hosts, resolv := filepath.Join(p.dir, fmt.Sprint("hosts", pod)), filepath.Join(p.dir, "resolv.conf")
	require.NoError(p.t, os.WriteFile(hosts, fmt.Appendf(nil, "127.0.0.1 localhost\n%s %s\n", p.lan.Machine(pod).Addr, host(pod)), 0o600))
	require.NoError(p.t, os.WriteFile(resolv, fmt.Appendf(nil, "nameserver %s\n", p.lan.Machine(p.lan.Len()-1).Addr), 0o600))
	enter := []string{"--mount", "sh", "-ec", `mount --bind "$1" /etc/hosts; mount --bind "$2" /etc/resolv.conf; shift 2; exec "$@"`,
		"pod", hosts, resolv}
	var env []string
	for name, value := range p.env(pod) {
		env = append(env, name+"="+value)
	}
	unshare, err := exec.LookPath("unshare")
	require.NoError(p.t, err)
	r, err := spawn.Start(p.lan.Machine(pod).In, &spawn.Logs{}, unshare, append(enter, command...), env)
	require.NoError(p.t, err)
	return r
}

// succeeds waits until a command in a pod does.
func (p *pods) succeeds(pod int, command ...string) {
	p.t.Helper()
	for patience := time.Now().Add(time.Minute); ; {
		r := p.start(pod, command...)
		<-r.Exited
		if r.Cmd.ProcessState.Success() {
			return
		}
		require.True(p.t, time.Now().Before(patience), "%v: %s", command, r.Logs)
	}
}

// serveDNS answers as the DNS of the cluster does for the service.
func (p *pods) serveDNS(n int) {
	service := p.objects["Service"]
	var records []string
	for pod := range n {
		for _, port := range service.Spec.Ports {
			records = append(records, fmt.Sprintf("_%s._tcp.%s.%s.svc.cluster.local. 0 SRV 0 33 %d %s.",
				port.Name, service.Metadata.Name, namespace, port.Port, host(pod)))
		}
		records = append(records, fmt.Sprintf("%s. 0 A %s", host(pod), p.lan.Machine(pod).Addr))
	}
	zone.Start(p.t, p.lan.Machine(n).In, p.lan.Machine(n).Addr.String()+":53", records...)
}
