package helm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/test/sandbox"
)

const (
	// timeout bounds every wait, and is only reached by a failing test.
	timeout = 4 * time.Minute
	// registry is the repository in the manual's examples.
	registry = "registry.example.com/arion"
)

// release is the Helm release arion in a namespace of the sandbox's Kubernetes.
type release struct {
	t         *testing.T
	namespace string
	dir       string // the working directory of commands, which has a link to deploy
}

// newRelease loads the packaged image into the node. It does not install the chart.
func newRelease(t *testing.T, mode, namespace string) *release {
	if !sandbox.Active(mode) {
		t.Skip("needs the cluster that the release stage kubernetes starts")
	}
	r := &release{t: t, namespace: namespace, dir: t.TempDir()}
	checkout, err := filepath.Abs(root)
	require.NoError(t, err)
	r.sh("ln -s %[1]s/deploy %[1]s/bin .", checkout)
	r.sh("ctr -n k8s.io images import bin/packages/arion_%s_%s.image.tar", version.Release, runtime.GOARCH)
	r.sh("ctr -n k8s.io images tag --force docker.io/library/arion:%[1]s %[2]s:%[1]s", version.Release, registry)
	r.sh("kubectl config set-context --current --namespace=%s", namespace)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := r.try(
				"kubectl get pods -o wide; kubectl get events | tail -30; kubectl logs -l app.kubernetes.io/instance=arion --prefix",
			)
			t.Log(out)
		}
		r.sh("kubectl delete statefulsets --all --cascade=orphan; kubectl delete pods --all --force")
	})
	return r
}

// try runs a shell script, and returns all of its output.
func (r *release) try(format string, args ...any) (string, error) {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", "PATH=$PWD/bin/static:$PATH\n"+fmt.Sprintf(format, args...))
	cmd.Dir = r.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// sh runs a shell script that must succeed.
func (r *release) sh(format string, args ...any) string {
	r.t.Helper()
	began, script := time.Now(), fmt.Sprintf(format, args...)
	out, err := r.try("%s", script)
	require.NoError(r.t, err, "%s\n%s", script, out)
	r.t.Logf("%4.0f s  %s", time.Since(began).Seconds(), script)
	return out
}

// await repeats a shell script until it succeeds and its output matches.
func (r *release) await(script, pattern string) {
	r.t.Helper()
	require.EventuallyWithT(r.t, func(t *assert.CollectT) {
		out, err := r.try("%s", script)
		require.NoError(t, err, out)
		require.Regexp(t, pattern, out)
	}, timeout, time.Second, script)
}

// arion returns the script that runs a command of Arion's shell in the first meta server's pod.
func arion(command string) string { return "kubectl exec arion-meta-0 -c arion -- arion " + command }

// example returns the text of a page of the manual that matches a pattern.
func (r *release) example(page, pattern string) string {
	r.t.Helper()
	text, err := os.ReadFile(root + "docs/" + page)
	require.NoError(r.t, err)
	found := regexp.MustCompile("(?m)" + pattern).Find(text)
	require.NotEmpty(r.t, found, "%s has no example that matches %s", page, pattern)
	return string(found)
}

// installSmall returns the manual's command for three nodes, with the values that make its six servers fit on one.
func (r *release) installSmall() string {
	install := r.example(installPage, `^helm install .* -n db .*`)
	return install + " -f deploy/helm/arion/one-node.yaml --set meta.replicas=3"
}

func (r *release) address(role string, number int) string {
	port := map[string]int{"meta": 34601, "replica": 34801}[role]
	return fmt.Sprintf("arion-%[1]s-%[2]d.arion-%[1]s.%[3]s.svc.cluster.local:%[4]d", role, number, r.namespace, port)
}

func (r *release) podIP(name string) string {
	return r.sh("kubectl get pod %s -o jsonpath='{.status.podIP}'", name)
}

// awaitSettled waits until all pods are up to date and ready, and any one server may stop.
func (r *release) awaitSettled() {
	r.t.Helper()
	r.sh("for role in meta replica; do kubectl rollout status --timeout=%v statefulset/arion-$role; done", timeout)
	r.await(arion("node check_stop"), "")
}

// requireImage checks the image of every server.
func (r *release) requireImage(tag string) {
	r.t.Helper()
	images := r.sh(
		"kubectl get pods -l statefulset.kubernetes.io/pod-name -o jsonpath='{.items[*].spec.containers[0].image}'",
	)
	require.Regexp(r.t, fmt.Sprintf(`^(\S+:%s ?)+$`, regexp.QuoteMeta(tag)), images)
}

// startWriter writes new records into the table t, as a client outside the pods. The returned function stops the
// writer, and checks that the cluster accepts writes and has every acknowledged record.
func (r *release) startWriter(metas int) (verify func()) {
	var addresses []string
	for i := range metas {
		addresses = append(addresses, r.address("meta", i))
	}
	c, err := client.Open(r.t.Context(), addresses)
	require.NoError(r.t, err)
	table := c.Table("t")
	ctx, stop := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	r.t.Cleanup(func() { running.Wait(); _ = c.Close() })

	var acknowledged [][]byte
	var failures []string
	running.Go(func() {
		for wait.Sleep(ctx, 50*time.Millisecond) {
			key := []byte(time.Now().Format(time.RFC3339Nano))
			if err := table.Set(r.t.Context(), key, nil, key); err != nil {
				failures = append(failures, fmt.Sprintf("%s: %v", key, err))
			} else {
				acknowledged = append(acknowledged, key)
			}
		}
	})
	return func() {
		stop()
		running.Wait()
		r.t.Logf("%d writes were acknowledged, and %d failed", len(acknowledged), len(failures))
		r.t.Log(strings.Join(failures[:min(3, len(failures))], "\n"))
		require.Greater(r.t, len(acknowledged), len(failures))
		require.EventuallyWithT(r.t, func(t *assert.CollectT) {
			require.NoError(t, table.Set(r.t.Context(), []byte("last"), nil, nil))
		}, timeout, time.Second, "the cluster must accept writes at the end")
		for _, key := range acknowledged {
			var value []byte
			for deadline := time.Now().Add(timeout); ; time.Sleep(time.Second) {
				value, err = table.Get(r.t.Context(), key, nil)
				if err == nil || errors.Is(err, client.ErrNotFound) || time.Now().After(deadline) {
					break
				}
			}
			require.NoError(r.t, err, "reading the acknowledged record %s", key)
			require.Equal(r.t, key, value)
		}
	}
}
