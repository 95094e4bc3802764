package helm

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

const (
	subnet = "10.244.0."
	// apiHost is the name in httptest's certificate. The pods' /etc/hosts leads it to the bridge.
	apiHost = "example.com"
	// patience bounds every wait, and is only reached by a failing test.
	patience = 2 * time.Minute
)

// kubelet does for rendered pods what Kubernetes would: each gets a network namespace with a new
// address, a root directory with only the program and its volumes, and a name in /etc/hosts.
type kubelet struct {
	t       *testing.T
	image   string // the directory that every pod's root is a copy of
	secret  string // the directory with the entries of the Secret
	api     *httptest.Server
	pods    []*pod
	started int
}

type pod struct {
	name, host, node, root string
	spec                   podSpec
	ip, plug               string
	pause, server          *exec.Cmd // pause holds the network namespace
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	require.NoError(t, err, "%s: %s", args, out)
	return string(out)
}

func write(t *testing.T, file string, content []byte) {
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(t, os.WriteFile(file, content, 0o644))
}

// newKubelet prepares the pods of the rendered StatefulSets. Those with the number N run on node-N.
func newKubelet(t *testing.T, objects map[string]object, secret string) *kubelet {
	k := &kubelet{t: t, image: t.TempDir(), secret: secret}
	run(t, "ip", "link", "add", "pods", "address", "02:00:00:00:00:01", "up", "type", "bridge")
	t.Cleanup(func() { run(t, "ip", "link", "del", "pods") })
	run(t, "ip", "addr", "add", subnet+"1/24", "dev", "pods")
	k.serveNodes()

	program := cluster.Binary(t)
	run(t, "install", "-D", program, k.image+"/usr/bin/arion")
	libraries, _ := exec.Command("ldd", program).Output() // a static program has none
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
		run(t, "install", "-D", library, k.image+library)
	}
	write(t, k.image+"/etc/hosts", nil)
	for _, set := range []object{objects["StatefulSet/arion-meta"], objects["StatefulSet/arion-replica"]} {
		for i := range set.Spec.Replicas {
			p := &pod{name: fmt.Sprint(set.Metadata.Name, "-", i), node: fmt.Sprint("node-", i), root: t.TempDir(), spec: set.Spec.Template.Spec}
			p.host = p.name + "." + set.Spec.ServiceName + ".db.svc.cluster.local"
			run(t, "cp", "-al", k.image+"/.", p.root) // hard links: all share /etc/hosts
			run(t, "chmod", "755", p.root)
			k.pods = append(k.pods, p)
			t.Cleanup(func() {
				if k.kill(p); t.Failed() {
					log, _ := os.ReadFile(p.root + "/log")
					t.Logf("%s:\n%s", p.name, log[max(0, len(log)-3000):])
				}
			})
		}
	}
	return k
}

// serveNodes starts an API server that has node-N in zone-of-node-N.
func (k *kubelet) serveNodes() {
	k.api = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"metadata": {"labels": {"topology.kubernetes.io/zone": "zone-of-%s"}}}`, path.Base(r.URL.Path))
	}))
	require.NoError(k.t, k.api.Listener.Close())
	var err error
	k.api.Listener, err = net.Listen("tcp", subnet+"1:443")
	require.NoError(k.t, err)
	k.api.StartTLS()
	k.t.Cleanup(k.api.Close)
}

// publish makes the names of the pods lead to their present addresses.
func (k *kubelet) publish() {
	hosts := subnet + "1 " + apiHost + "\n"
	for _, p := range k.pods {
		hosts += p.ip + " " + p.host + "\n"
	}
	write(k.t, k.image+"/etc/hosts", []byte(hosts))
}

// start runs a pod at an address that no pod has had. Its name does not lead there before publish.
func (k *kubelet) start(p *pod) {
	t := k.t
	if k.started++; k.started == 1 {
		k.publish()
	}
	p.ip, p.pause = fmt.Sprint(subnet, 10+k.started), exec.Command("sleep", "infinity")
	p.pause.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	require.NoError(t, p.pause.Start())
	pid := fmt.Sprint(p.pause.Process.Pid)
	p.plug = fmt.Sprint("pod", k.started)
	run(t, "ip", "link", "add", p.plug, "master", "pods", "up", "type", "veth", "peer", "name", "eth0", "netns", pid)
	run(t, "nsenter", "-n", "-t", pid, "sh", "-ec", "ip link set lo up; ip link set eth0 up; ip addr add "+p.ip+"/24 dev eth0")
	for _, c := range p.spec.Init {
		k.mount(p, c)
		out, err := k.command(p, c, append([]string{"/usr/bin/arion"}, c.Args...)).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	c := p.spec.Containers[0]
	k.mount(p, c)
	log, err := os.OpenFile(p.root+"/log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	defer log.Close()
	p.server = k.command(p, c, append([]string{"/usr/bin/arion"}, c.Args...))
	p.server.Stdout, p.server.Stderr = log, log
	require.NoError(t, p.server.Start())
}

// mount makes the volumes of a container, as directories of the pod's user.
func (k *kubelet) mount(p *pod, c container) {
	for _, m := range c.Mounts {
		dir := p.root + m.Path
		run(k.t, "install", "-d", "-o", fmt.Sprint(p.spec.Security.User), dir)
		for _, v := range p.spec.Volumes {
			if v.Name != m.Name {
				continue
			}
			for _, item := range v.Secret.Items {
				run(k.t, "install", "-D", "-m", "644", filepath.Join(k.secret, item.Key), filepath.Join(dir, item.Path))
			}
			if v.Projected != nil {
				write(k.t, dir+"/token", []byte("token"))
				write(k.t, dir+"/ca.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.api.Certificate().Raw}))
			}
		}
	}
}

// command prepares a process of a container. nsenter becomes that process.
func (k *kubelet) command(p *pod, c container, words []string) *exec.Cmd {
	env := map[string]string{"KUBERNETES_SERVICE_HOST": apiHost, "KUBERNETES_SERVICE_PORT": "443"}
	maps.Copy(env, c.environment(k.t, map[string]string{"metadata.name": p.name, "status.podIP": p.ip, "spec.nodeName": p.node}))
	user := fmt.Sprint(p.spec.Security.User)
	cmd := exec.Command("nsenter", "-n", "-t", fmt.Sprint(p.pause.Process.Pid), "--root="+p.root, "--wd="+p.root, "-S", user, "-G", user)
	for _, word := range words {
		cmd.Args = append(cmd.Args, expand(word, env))
	}
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd
}

// arion is kubectl exec. It repeats the command until it succeeds and prints want.
func (k *kubelet) arion(p *pod, line, want string) (text string) {
	k.t.Helper()
	require.EventuallyWithT(k.t, func(t *assert.CollectT) {
		out, err := k.command(p, p.spec.Containers[0], strings.Fields("/usr/bin/arion "+line)).CombinedOutput()
		text = string(out)
		require.NoError(t, err, text)
		require.Regexp(t, want, text)
	}, patience, 200*time.Millisecond, line)
	return text
}

// await repeats a probe until it passes. Like Kubernetes, it does not verify certificates.
func (k *kubelet) await(p *pod, pr probe) {
	k.t.Helper()
	require.EventuallyWithT(k.t, func(t *assert.CollectT) {
		_, err := p.get(pr.Get.Scheme, pr.Get.Path, &tls.Config{InsecureSkipVerify: true}, "")
		require.NoError(t, err)
	}, patience, 100*time.Millisecond, p.name)
}

func (p *pod) get(scheme, page string, secure *tls.Config, token string) (string, error) {
	request, err := http.NewRequest(http.MethodGet, fmt.Sprintf("%s://%s:%d%s", strings.ToLower(scheme), p.ip, p.spec.Containers[0].Ports[0].Number, page), nil)
	if err != nil {
		return "", err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}
	reply, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if reply.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", reply.Status, body)
	}
	return string(body), err
}

// stop ends a pod as an update does: the hook, then SIGTERM. Both must succeed.
func (k *kubelet) stop(p *pod) {
	c := p.spec.Containers[0]
	if hook := c.Lifecycle.PreStop.Exec.Command; hook != nil {
		out, err := k.command(p, c, hook).CombinedOutput()
		require.NoError(k.t, err, "%s", out)
	}
	require.NoError(k.t, p.server.Process.Signal(syscall.SIGTERM))
	require.NoError(k.t, p.server.Wait())
	k.kill(p)
}

// kill ends a pod at once. Its address goes first, so that nobody is told.
func (k *kubelet) kill(p *pod) {
	if p.plug != "" {
		run(k.t, "ip", "link", "del", p.plug)
		p.plug = ""
	}
	for _, cmd := range []*exec.Cmd{p.server, p.pause} {
		if cmd != nil && cmd.Process != nil { // it may have ended
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	}
}
