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
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

const (
	// apiHost is the name in httptest's certificate. The pods' /etc/hosts leads it to the bridge.
	apiHost = "example.com"
	// patience bounds every wait, and is only reached by a failing test.
	patience = 2 * time.Minute
)

// subnet is what the addresses of pods begin with, and how `ip addr add` ends them.
type subnet struct{ prefix, suffix string }

var (
	ipv4 = subnet{"10.244.0.", "/24"}
	ipv6 = subnet{"fd00:10:244::", "/64 nodad"}
)

// kubelet does for rendered pods what Kubernetes would: each gets a network namespace with a new
// address, a root directory with only the program and its volumes, and a name in /etc/hosts.
type kubelet struct {
	t       *testing.T
	image   string // the directory that every pod's root is a copy of
	secret  string // the directory with the entries of the Secret
	subnet  subnet
	check   podSpec // of the job that precedes an upgrade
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
func newKubelet(t *testing.T, objects map[string]object, secret string, addresses subnet) *kubelet {
	k := &kubelet{t: t, image: t.TempDir(), secret: secret, subnet: addresses, check: objects["Job/arion-upgrade-check"].Spec.Template.Spec}
	run(t, "ip", "link", "add", "pods", "address", "02:00:00:00:00:01", "up", "type", "bridge")
	t.Cleanup(func() { run(t, "ip", "link", "del", "pods") })
	run(t, "sh", "-ec", "ip addr add dev pods "+addresses.prefix+"1"+addresses.suffix)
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
	k.api.Listener, err = net.Listen("tcp", net.JoinHostPort(k.subnet.prefix+"1", "443"))
	require.NoError(k.t, err)
	k.api.StartTLS()
	k.t.Cleanup(k.api.Close)
}

// publish makes the names of the pods lead to their present addresses.
func (k *kubelet) publish() {
	hosts := k.subnet.prefix + "1 " + apiHost + "\n"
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
	p.ip, p.pause = fmt.Sprint(k.subnet.prefix, 10+k.started), exec.Command("sleep", "infinity")
	p.pause.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	require.NoError(t, p.pause.Start())
	pid := fmt.Sprint(p.pause.Process.Pid)
	p.plug = fmt.Sprint("pod", k.started)
	run(t, "ip", "link", "add", p.plug, "master", "pods", "up", "type", "veth", "peer", "name", "eth0", "netns", pid)
	run(t, "nsenter", "-n", "-t", pid, "sh", "-ec", "ip link set lo up; ip link set eth0 up; ip addr add dev eth0 "+p.ip+k.subnet.suffix)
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

// checkUpgrade runs the job that precedes an upgrade, with further arguments, in the network of the first pod.
func (k *kubelet) checkUpgrade(args ...string) (string, error) {
	job, c := &pod{root: k.t.TempDir(), spec: k.check, pause: k.pods[0].pause}, k.check.Containers[0]
	run(k.t, "cp", "-al", k.image+"/.", job.root)
	run(k.t, "chmod", "755", job.root)
	k.mount(job, c)
	out, err := k.command(job, c, slices.Concat([]string{"/usr/bin/arion"}, c.Args, args)).CombinedOutput()
	return string(out), err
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
	host := net.JoinHostPort(p.ip, fmt.Sprint(p.spec.Containers[0].Ports[0].Number))
	request, err := http.NewRequest(http.MethodGet, strings.ToLower(scheme)+"://"+host+page, nil)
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
