package manual_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/zone"
)

const (
	apiServer = "https://127.0.0.1:6443"
	apiToken  = "administrator"
	coreAPI   = "/api/v1/namespaces/default/"
	domain    = "kv.default.svc.cluster.local"
	maxPods   = 5
	// stepTimeout bounds one step of a recipe on a loaded machine.
	stepTimeout = 4 * time.Minute
	// pollInterval is the pause between two listings of the pods, with a probe of each.
	pollInterval = 200 * time.Millisecond
)

// kubernetes is a real API server and StatefulSet controller, on the loopback interface of machine
// 0. It simulates the scheduler, the kubelet and the cluster's DNS, and runs pod N on machine N+1.
type kubernetes struct {
	t   *testing.T
	lan *lan.LAN
	dns *zone.Zone
	// api reuses its connections, and probes opens one for each request.
	api, probes *http.Transport
	// dir is the working directory of scripts. It also has the volumes, and the "kubectl exec" of
	// each pod.
	dir    string
	tools  string
	images map[string]image
	// containers are the running containers, by the names of their pods.
	containers map[string]*container
}

// pod has the fields of a Pod that the simulated kubelet implements.
type pod struct {
	Metadata struct{ Name, Namespace, UID, DeletionTimestamp string }
	Spec     struct {
		NodeName        string
		SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup int }
		Containers      []containerSpec
		Volumes         []struct {
			Name                  string
			PersistentVolumeClaim struct{ ClaimName string }
			Secret                struct {
				SecretName  string
				DefaultMode os.FileMode
			}
		}
	}
}

type containerSpec struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct {
				Name, Key string
				Optional  bool
			}
		}
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                                []struct{ Name, MountPath string }
	Resources                                   struct{ Requests, Limits map[string]string }
	StartupProbe, LivenessProbe, ReadinessProbe probe
}

type probe struct {
	HTTPGet        struct{ Scheme, Port, Path string }
	TimeoutSeconds int
}

type container struct {
	*process
	spec    containerSpec
	machine *lan.Machine
	// volumes maps the directories of persistent volumes to their places in the container's root.
	volumes                  map[string]string
	started, ready, stopping bool
}

func startKubernetes(t *testing.T, images map[string]image) *kubernetes {
	k := &kubernetes{t: t, lan: newLAN(t, 1+maxPods), dir: t.TempDir(), tools: tool(t, ""), images: images, containers: map[string]*container{}}
	control := k.lan.Machine(0)
	k.dns = zone.Start(t, control.In, control.Addr.String()+":53")
	k.api = &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // as in the kubelet's probes
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			return spawn.On(control.In, func() (net.Conn, error) { return net.DialTimeout(network, address, time.Second) })
		}}
	t.Cleanup(k.api.CloseIdleConnections)
	k.probes = k.api.Clone()
	k.probes.DisableKeepAlives = true
	ca := certs.New(t)
	keys := ca.Issue(t.TempDir(), ca)
	write(t, keys+"/tokens", apiToken+",admin,1,system:masters\n", 0o600)
	write(t, k.dir+"/kubeconfig", fmt.Sprintf(`
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: default}}]
current-context: test`, apiServer, keys+"/ca.pem", apiToken), 0o600)
	serve := func(name string, args ...string) {
		cmd := exec.Command(filepath.Join(k.tools, name), args...)
		cmd.Env = []string{"ETCD_UNSUPPORTED_ARCH=arm64", "GOGC=400"}
		start(t, control, cmd)
	}
	serve("etcd", "--data-dir="+t.TempDir(), "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
		"--listen-peer-urls=http://127.0.0.1:2380")
	serve("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--advertise-address="+control.Addr.String(),
		"--tls-cert-file="+keys+"/cert.pem", "--tls-private-key-file="+keys+"/key.pem", "--token-auth-file="+keys+"/tokens",
		"--service-account-key-file="+keys+"/key.pem", "--service-account-signing-key-file="+keys+"/key.pem", "--service-account-issuer=test",
		"--service-cluster-ip-range=10.96.0.0/24", "--disable-admission-plugins=ServiceAccount", "--enable-priority-and-fairness=false",
		"--authorization-mode=AlwaysAllow", "--watch-cache=false")
	k.poll("the API server is ready", func() bool {
		return k.request("GET", "/readyz", "", nil) && k.request("PATCH", strings.TrimSuffix(coreAPI, "/"),
			`{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, nil)
	})
	serve("kube-controller-manager", "--kubeconfig="+k.dir+"/kubeconfig", "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset-controller,persistentvolumeclaim-protection-controller")
	return k
}

// request calls the API server, and reports whether the call succeeded.
func (k *kubernetes) request(method, path, body string, reply any) bool {
	ctx, cancel := context.WithTimeout(k.t.Context(), time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, apiServer+path, strings.NewReader(body))
	require.NoError(k.t, err)
	r.Header.Set("Authorization", "Bearer "+apiToken)
	if method == "PATCH" {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := k.api.RoundTrip(r)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return err == nil && response.StatusCode < 300 && (reply == nil || json.Unmarshal(text, reply) == nil)
}

// get reads an object that must exist.
func (k *kubernetes) get(path string, object any) {
	k.poll("the API server returns "+path, func() bool { return k.request("GET", coreAPI+path, "", object) })
}

func (k *kubernetes) secret(name string) map[string][]byte {
	var s struct{ Data map[string][]byte }
	k.get("secrets/"+name, &s)
	return s.Data
}

func (k *kubernetes) poll(what string, done func() bool) {
	k.t.Helper()
	for deadline := time.Now().Add(stepTimeout); !done(); time.Sleep(pollInterval) {
		require.True(k.t, time.Now().Before(deadline), "timed out waiting until %s", what)
	}
}

// await acts as the kubelet until a condition holds.
func (k *kubernetes) await(what string, done func() bool) {
	k.t.Helper()
	k.poll(what, func() bool {
		var pods struct{ Items []pod }
		k.get("pods", &pods)
		for _, p := range pods.Items {
			k.syncPod(p)
		}
		return done()
	})
}

// run runs a script with the real kubectl, except for "kubectl exec POD -- COMMAND". It returns the
// output.
func (k *kubernetes) run(script string) string {
	k.t.Helper()
	cmd := exec.Command("bash", "-ec", `kubectl() { if [ "$1" = exec ]; then "exec/$2" "${@:4}"; else command kubectl "$@"; fi; }`+"\n"+script)
	cmd.Dir, cmd.Env = k.dir, []string{"PATH=" + k.tools + ":" + os.Getenv("PATH"), "HOME=" + k.dir, "GOGC=400", "KUBECONFIG=" + k.dir + "/kubeconfig"}
	p := start(k.t, k.lan.Machine(0), cmd)
	k.await("the script exits", func() bool { return !p.running() })
	return p.succeeds(k.t)
}

// syncPod takes the next step in the life cycle of a pod. The next call repeats a request that
// failed.
func (k *kubernetes) syncPod(p pod) {
	name, path := p.Metadata.Name, coreAPI+"pods/"+p.Metadata.Name
	switch c := k.containers[name]; {
	case p.Metadata.DeletionTimestamp != "" && c == nil:
		k.request("DELETE", path, fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID), nil)
	case p.Metadata.DeletionTimestamp != "" && !c.running():
		for volume, mounted := range c.volumes {
			require.NoError(k.t, os.Rename(mounted, volume))
		}
		delete(k.containers, name)
		k.publishDNS()
	case p.Metadata.DeletionTimestamp != "":
		if !c.stopping {
			c.stopping = c.Process.Signal(syscall.SIGTERM) == nil
		}
	case p.Spec.NodeName == "":
		k.request("POST", path+"/binding", fmt.Sprintf(`{"metadata": {"name": %q}, "target": {"name": "machine"}}`, name), nil)
	case c == nil:
		k.containers[name] = k.startContainer(p)
		k.publishDNS()
	default:
		require.True(k.t, c.running(), "%s has exited: %s", name, &c.log)
		c.started = c.started || k.passes(c, c.spec.StartupProbe)
		ready := c.started && k.passes(c, c.spec.ReadinessProbe)
		status := fmt.Sprintf(`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q}]}}`,
			map[bool]string{true: "True", false: "False"}[ready])
		if ready != c.ready && k.request("PATCH", path+"/status", status, nil) {
			c.ready = ready
		}
	}
}

// passes sends a probe to the pod's address.
func (k *kubernetes) passes(c *container, p probe) bool {
	for _, port := range c.spec.Ports {
		if port.Name == p.HTTPGet.Port {
			client := http.Client{Transport: k.probes, Timeout: time.Duration(p.TimeoutSeconds) * time.Second}
			r, err := client.Get(fmt.Sprintf("%s://%s:%d%s", strings.ToLower(p.HTTPGet.Scheme), c.machine.Addr, port.ContainerPort, p.HTTPGet.Path))
			return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
		}
	}
	return false
}

// publishDNS serves the records of the headless service.
func (k *kubernetes) publishDNS() {
	var service struct {
		Spec struct {
			PublishNotReadyAddresses bool
			Ports                    []struct {
				Name string
				Port int
			}
		}
	}
	k.get("services/kv", &service)
	require.True(k.t, service.Spec.PublishNotReadyAddresses)
	var records []string
	for name, c := range k.containers {
		records = append(records, fmt.Sprintf("%s.%s. 0 A %s", name, domain, c.machine.Addr))
		for _, port := range service.Spec.Ports {
			records = append(records, fmt.Sprintf("_%s._tcp.%s. 0 SRV 0 33 %d %s.%[2]s.", port.Name, domain, port.Port, name))
		}
	}
	k.dns.Set(k.t, records...)
}

func (k *kubernetes) startContainer(p pod) *container {
	name := p.Metadata.Name
	ordinal, err := strconv.Atoi(strings.TrimPrefix(name, "kv-"))
	require.NoError(k.t, err)
	c := &container{spec: p.Spec.Containers[0], machine: k.lan.Machine(1 + ordinal)}
	require.Contains(k.t, k.images, c.spec.Image)
	i := k.images[c.spec.Image].clone(k.t, map[string]string{
		"hosts":       fmt.Sprintf("127.0.0.1 localhost\n%s %s.%s %[2]s\n", c.machine.Addr, name, domain),
		"resolv.conf": fmt.Sprintln("nameserver", k.lan.Machine(0).Addr),
	})
	i.uid, i.gid = p.Spec.SecurityContext.RunAsUser, p.Spec.SecurityContext.RunAsGroup
	c.volumes = k.mountVolumes(p, i.root)

	values := k.environment(p)
	var env []string
	for variable, value := range values {
		env = append(env, variable+"="+value)
	}
	args := slices.Clone(i.entrypoint)
	for _, arg := range c.spec.Args {
		args = append(args, expand(arg, values))
	}
	c.process = start(k.t, c.machine, i.command(env, args...))
	nsenter, err := exec.LookPath("nsenter")
	require.NoError(k.t, err)
	write(k.t, k.dir+"/exec/"+name, fmt.Sprintf("#!/bin/sh\nexec env -i '%s' %s --target %d --net --root --wd --setuid %d --setgid %d -- \"$@\"\n",
		strings.Join(env, "' '"), nsenter, c.Process.Pid, i.uid, i.gid), 0o700)
	return c
}

// mountVolumes moves the volumes into a root, and returns the persistent ones. Nothing else there
// is writable.
func (k *kubernetes) mountVolumes(p pod, root string) map[string]string {
	output(k.t, "chown", "-R", "0:0", root)
	persistent := make(map[string]string)
	for _, mount := range p.Spec.Containers[0].VolumeMounts {
		for _, v := range p.Spec.Volumes {
			if v.Name != mount.Name {
				continue
			}
			volume := filepath.Join(k.t.TempDir(), "volume")
			if claim := v.PersistentVolumeClaim.ClaimName; claim != "" {
				var c struct{ Metadata struct{ UID string } }
				k.get("persistentvolumeclaims/"+claim, &c)
				volume = k.dir + "/volumes/" + c.Metadata.UID
				persistent[volume] = root + mount.MountPath
			}
			output(k.t, "install", "-d", "-m2775", fmt.Sprint("-g", p.Spec.SecurityContext.FSGroup), volume)
			if v.Secret.SecretName != "" {
				for file, text := range k.secret(v.Secret.SecretName) {
					write(k.t, volume+"/"+file, string(text), v.Secret.DefaultMode)
				}
			}
			require.NoError(k.t, os.RemoveAll(root+mount.MountPath))
			require.NoError(k.t, os.Rename(volume, root+mount.MountPath))
		}
	}
	return persistent
}

func (k *kubernetes) environment(p pod) map[string]string {
	env := make(map[string]string)
	for _, e := range p.Spec.Containers[0].Env {
		switch field, ref := e.ValueFrom.FieldRef.FieldPath, e.ValueFrom.SecretKeyRef; {
		case field != "":
			env[e.Name] = map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": p.Metadata.Namespace}[field]
		case ref.Name != "":
			secret := k.secret(ref.Name)
			if value, ok := secret[ref.Key]; ok {
				env[e.Name] = string(value)
			} else {
				require.True(k.t, ref.Optional, "the secret has %v, but not %s", slices.Collect(maps.Keys(secret)), ref.Key)
			}
		default:
			env[e.Name] = expand(e.Value, env)
		}
	}
	return env
}

var reference = regexp.MustCompile(`\$\((\w+)\)`)

// expand replaces each $(NAME) with the value of that variable.
func expand(text string, env map[string]string) string {
	return reference.ReplaceAllStringFunc(text, func(r string) string { return env[r[2:len(r)-1]] })
}
