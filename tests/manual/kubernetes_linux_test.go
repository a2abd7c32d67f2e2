package manual_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/certs"
)

// testKubernetesRecipes runs all code of docs/operating/kubernetes.md against one cluster, which
// must keep its keys.
func testKubernetesRecipes(t *testing.T, i, embedding image) {
	t.Parallel()
	var recipes []string
	for _, m := range fence.FindAllStringSubmatch(read(t, "docs/operating/kubernetes.md"), -1) {
		recipes = append(recipes, m[2])
	}
	take := func(text string) string {
		n := slices.IndexFunc(recipes, func(r string) bool { return strings.Contains(r, text) })
		require.NotEqual(t, -1, n, "no recipe has %q", text)
		recipe := recipes[n]
		recipes = slices.Delete(recipes, n, n+1)
		return recipe
	}
	take("docker build -f deploy/Dockerfile -t registry.example/paxoskv:v1 .") // buildImage
	take("paxoskv.Start")                                                      // withProgram
	k := startKubernetes(t, map[string]image{"registry.example/paxoskv:v1": i, "registry.example/program:v1": embedding})
	require.NoError(t, os.CopyFS(k.dir+"/deploy", os.DirFS(root+"/deploy")))

	steps := 0
	step := func(text string, size int) {
		began := time.Now()
		require.NotContains(t, k.run(take(text)), "Warning", "a deprecated or unknown field, or a violation of the security standard")
		k.await("all probes pass", func() bool {
			for _, c := range k.containers {
				if c.stopping || !c.ready || !k.passes(c, c.spec.LivenessProbe) {
					return false
				}
			}
			return len(k.containers) == size
		})
		sizes := regexp.MustCompile(`"size": \d+`).FindAllString(k.run("kubectl exec kv-1 -- /node doctor --wait --json"), -1)
		require.Equal(t, []string{fmt.Sprint(`"size": `, size)}, slices.Compact(sizes), text)
		k.run(fmt.Sprintf("kubectl exec kv-0 -- /node put %d done --timeout 1m; kubectl exec kv-2 -- /node get 0 --timeout 1m", steps))
		steps++
		t.Logf("%s: %v", text, time.Since(began))
	}

	k.run(take("--from-env-file"))
	step("kubernetes/base", 3)
	resources := k.containers["kv-0"].spec.Resources
	require.NotContains(t, []string{resources.Requests["cpu"], resources.Requests["memory"], resources.Limits["memory"]}, "")
	step("resize 5", 5)
	step("for size in 4 3", 3)

	volumes := slices.Collect(maps.Keys(k.containers["kv-2"].volumes))
	step("delete pvc", 3)
	require.NotContains(t, k.containers["kv-2"].volumes, volumes[0])

	old := k.secret("kv")["cookie"]
	step("old=", 3)
	rotated := k.secret("kv")["cookie"]
	require.NotEqual(t, old, rotated)
	step(`"former": null`, 3)
	for _, c := range k.containers {
		require.Contains(t, c.Env, "PAXOSKV_COOKIE="+string(rotated))
		require.NotContains(t, strings.Join(c.Env, " "), string(old))
	}

	ca := certs.New(t)
	ca.IssueFor(k.dir, ca, "*."+domain, time.Now().AddDate(1, 0, 0))
	step("kubernetes/tls", 3)
	for _, c := range k.containers {
		require.Contains(t, c.log.String(), "https://")
	}

	step("kubernetes/embedded", 3)
	for _, c := range k.containers {
		require.Equal(t, []string{"/program"}, c.Args)
	}
	require.Empty(t, recipes, "recipes that were not run")
}

// embeddingProgram is a program around the page's call of paxoskv.Start.
const embeddingProgram = `package main

import (
	"context"
	"log"
	"os"
	"strings"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
)

func main() {
	ctx := context.Background()
	var kv *paxoskv.Store
	var err error
	%s
	if err != nil {
		log.Fatal(err)
	}
	<-kv.Done()
	log.Fatal(kv.Err())
}
`

// withProgram returns a copy of the image whose entrypoint is a program with the given code.
func withProgram(t *testing.T, i image, code string) image {
	i, source := i.clone(t, nil), filepath.Join(t.TempDir(), "main.go")
	i.entrypoint = []string{"/program"}
	write(t, source, fmt.Sprintf(embeddingProgram, code), 0o600)
	output(t, "env", "CGO_ENABLED=0", "go", "build", "-trimpath", "-ldflags=-s -w", "-o", i.root+"/program", source)
	return i
}
