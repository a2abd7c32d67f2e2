package manual_test

import (
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/lan"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// output runs a program in the root of the repository, and returns its standard output.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stderr = root, &errs
	out, err := cmd.Output()
	require.NoError(t, err, "%s %v: %s%s", name, args, out, &errs)
	return strings.TrimSpace(string(out))
}

// tool returns the path of a program that .ci/tools installs.
func tool(t *testing.T, name string) string { return filepath.Join(output(t, ".ci/tools"), name) }

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	require.NoError(t, err)
	return string(text)
}

func write(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), mode))
}

func TestWorkflowsPassActionlint(t *testing.T) {
	parts.Need(t, parts.Deploy)
	// The results would otherwise depend on whether, and in which versions, these linters are
	// installed.
	args := []string{"-shellcheck=", "-pyflakes="}
	workflows, err := os.ReadDir(filepath.Join(root, ".github/workflows"))
	require.NoError(t, err)
	for _, w := range workflows {
		args = append(args, ".github/workflows/"+w.Name())
	}
	output(t, tool(t, "actionlint"), args...)
}

func TestAlertsPassPromtool(t *testing.T) {
	parts.Need(t, parts.Deploy)
	output(t, tool(t, "promtool"), "test", "rules", "docs/monitoring/alerts_test.yml")
}

// The result of the Dockerfile runs without privileges in an otherwise empty root: alone, with the
// settings of the systemd unit, and in the Kubernetes manifests.
func TestDeployment(t *testing.T) {
	parts.Need(t, parts.Deploy, parts.Network)
	i := buildImage(t)
	embedding := withProgram(t, i, markdown.Read(t, root+"/docs/operating/kubernetes.md").Block("go"))
	t.Parallel() // after the builds, which would delay the nodes of other tests
	t.Run("image", func(t *testing.T) { testImage(t, i) })
	t.Run("systemd", func(t *testing.T) { testSystemdUnit(t, i) })
	t.Run("kubernetes", func(t *testing.T) { testKubernetesRecipes(t, i, embedding) })
}

// image is a container image, or a container's copy of one.
type image struct {
	root       string
	uid, gid   int
	entrypoint []string
}

// buildImage follows the Dockerfile, with this machine as the build stage.
func buildImage(t *testing.T) (i image) {
	i.root = filepath.Join(t.TempDir(), "root")
	require.NoError(t, os.Mkdir(i.root, 0o755))
	stage := strings.NewReplacer("/out/", t.TempDir()+"/", "$TARGETOS", "linux", "$TARGETARCH", runtime.GOARCH)
	goVersion := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(read(t, "go.mod"))[1]
	for line := range strings.Lines(read(t, "deploy/Dockerfile")) {
		switch instruction, rest, _ := strings.Cut(stage.Replace(strings.TrimSpace(line)), " "); instruction {
		case "", "#", "ARG", "WORKDIR":
		case "FROM":
			require.Contains(t, []string{"--platform=$BUILDPLATFORM golang:" + goVersion + " AS build", "scratch"}, rest)
		case "RUN":
			output(t, "sh", "-ec", rest)
		case "COPY":
			if args := strings.Fields(rest); args[0] == "--from=build" {
				target := i.root + args[len(args)-1]
				output(t, "cp", "-r", args[len(args)-2], target)
				if owner, ok := strings.CutPrefix(args[1], "--chown="); ok {
					output(t, "chown", "-R", owner, target)
				}
			}
		case "USER":
			_, err := fmt.Sscanf(rest, "%d:%d", &i.uid, &i.gid)
			require.NoError(t, err)
		case "ENTRYPOINT":
			require.NoError(t, json.Unmarshal([]byte(rest), &i.entrypoint))
		default:
			require.FailNow(t, "unsupported instruction", line)
		}
	}
	return i
}

// clone returns a copy of the image, with the given files in /etc.
func (i image) clone(t *testing.T, etc map[string]string) image {
	source := i.root
	i.root = filepath.Join(t.TempDir(), "root")
	output(t, "cp", "-al", source, i.root)
	for name, text := range etc {
		write(t, i.root+"/etc/"+name, text, 0o644)
	}
	return i
}

// command returns a command that runs as the image's user, in its root, and with no other
// environment.
func (i image) command(env []string, args ...string) *exec.Cmd {
	return &exec.Cmd{Path: args[0], Args: args, Env: append([]string{}, env...), Dir: "/", SysProcAttr: &syscall.SysProcAttr{
		Chroot: i.root, Credential: &syscall.Credential{Uid: uint32(i.uid), Gid: uint32(i.gid)}, Pdeathsig: syscall.SIGKILL}}
}

// process is a running command. It is killed at the end of the test.
type process struct {
	*exec.Cmd
	log    spawn.Logs
	exited chan struct{}
}

func start(t *testing.T, m *lan.Machine, cmd *exec.Cmd) *process {
	p := &process{Cmd: cmd, exited: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &p.log, &p.log
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	}
	cmd.SysProcAttr.Setpgid = true
	require.NoError(t, m.In.Do(cmd.Start))
	go func() {
		_ = cmd.Wait() // ProcessState has the exit status
		close(p.exited)
	}()
	t.Cleanup(func() {
		if !p.running() {
			return
		}
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have exited meanwhile
		<-p.exited
		if log := p.log.String(); t.Failed() {
			t.Logf("%v:\n%s", cmd.Args, log[max(0, len(log)-1500):])
		}
	})
	return p
}

func (p *process) running() bool {
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

// succeeds waits for the process to exit with status 0, and returns its output.
func (p *process) succeeds(t *testing.T) string {
	t.Helper()
	expect.Receive(t, fmt.Sprint(p.Args, " exits"), p.exited)
	require.True(t, p.ProcessState.Success(), "%v: %v: %s", p.Args, p.ProcessState, &p.log)
	return p.log.String()
}

func newLAN(t *testing.T, machines int) *lan.LAN {
	l, err := lan.New(machines, 1)
	require.NoError(t, err)
	t.Cleanup(l.Close)
	return l
}

func testImage(t *testing.T, i image) {
	t.Parallel()
	require.NotZero(t, i.uid)
	program, err := elf.Open(i.root + i.entrypoint[0])
	require.NoError(t, err)
	defer program.Close()
	require.Nil(t, program.Section(".interp"), "the binary is static")

	i, m := i.clone(t, nil), newLAN(t, 1).Machine(0)
	run := func(input string, args ...string) *process {
		cmd := i.command([]string{"PAXOSKV_COOKIE=a-cookie-of-this-test"}, append(i.entrypoint[:1:1], args...)...)
		cmd.Stdin = strings.NewReader(input)
		return start(t, m, cmd)
	}
	run("", "1", "--size=1", "--data-dir=/data", "--no-shell")
	run("", "doctor", "--wait").succeeds(t)
	run("", "put", "k", "1").succeeds(t)
	require.Contains(t, run(run("", "backup").succeeds(t), "restore").succeeds(t), "restored: 1")
}

func testSystemdUnit(t *testing.T, i image) {
	t.Parallel()
	const program, state = "/opt/paxoskv/node", "/var/lib/paxoskv"
	unit, file := read(t, "deploy/systemd/paxoskv.service"), filepath.Join(t.TempDir(), "paxoskv.service")
	write(t, file, strings.ReplaceAll(unit, program, i.root+"/node"), 0o644)
	// systemd-analyze only warns about an invalid setting, and also reports those of the machine's
	// own units.
	out, err := exec.Command("systemd-analyze", "verify", "--man=no", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), "paxoskv.service")

	l, names, hosts := newLAN(t, 3), []string{"a.example", "b.example", "c.example"}, "127.0.0.1 localhost\n"
	for n, name := range names {
		hosts += fmt.Sprintln(l.Machine(n).Addr, name)
	}
	var services []*process
	for n, name := range names {
		machine := i.clone(t, map[string]string{"hosts": hosts})
		output(t, "install", "-D", i.root+"/node", machine.root+program)
		output(t, "install", "-d", "-m700", fmt.Sprint("-o", i.uid), machine.root+state)
		settings := strings.NewReplacer("HOST=a.example", "HOST="+name, "COOKIE=", "COOKIE=a-cookie-of-this-test",
			"#PAXOSKV_PLAINTEXT", "PAXOSKV_PLAINTEXT").Replace(read(t, "deploy/systemd/paxoskv.env"))
		line := strings.NewReplacer("${PAXOSKV_HOST}", name, "${STATE_DIRECTORY}", state).
			Replace(regexp.MustCompile(`(?m)^ExecStart=(.*)`).FindStringSubmatch(unit)[1])
		env := regexp.MustCompile(`(?m)^\w+=.*`).FindAllString(settings, -1)
		services = append(services, start(t, l.Machine(n), machine.command(env, strings.Fields(line)...)))
		if n == len(names)-1 {
			members := start(t, l.Machine(n), machine.command(env, program, "doctor", "--wait")).succeeds(t)
			require.Len(t, regexp.MustCompile(`(?m)^node1@\S+ +member `).FindAllString(members, -1), len(names), members)
		}
	}
	for _, s := range services {
		require.NoError(t, s.Process.Signal(syscall.SIGTERM))
		s.succeeds(t)
	}
}
