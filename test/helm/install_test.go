package helm

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/launch"
)

const installPage = "operating/kubernetes.md"

// installOnOneNode follows the manual, creates the table t, and returns the command that installs the chart.
func (r *release) installOnOneNode(flags string) string {
	install := r.example(installPage, `^helm install .*one-node.yaml.*`) + flags
	r.sh("%s", install)
	r.sh("%s", arion("table create t"))
	return install
}

// killPods deletes all pods at once, without their hooks. They return with other addresses.
func (r *release) killPods() {
	const list = "kubectl get pods -o jsonpath='{.items[*].status.podIP}'"
	before := strings.Fields(r.sh(list))
	// The kubelet would restart a container that is killed before its pod is deleted. That container would then keep
	// its directory locked while its stop hook waits. So freeze the containers first, and kill them last.
	r.sh(`tasks=$(ctr -n k8s.io tasks list -q)
		signal() { xargs -n 1 ctr -n k8s.io tasks kill -s "$1" <<<"$tasks" || true; }
		signal SIGSTOP; kubectl delete pods --all --force; signal SIGKILL`)
	r.await("kubectl get pods --no-headers | grep -c 1/1", "^"+strconv.Itoa(len(before))+"\n")
	r.awaitSettled()
	for _, address := range strings.Fields(r.sh(list)) {
		require.NotContains(r.t, before, address)
	}
}

func TestClusterOnOneNode(t *testing.T) {
	r := newRelease(t, "kubernetes", "default")
	install := r.installOnOneNode("")
	forward := r.example(installPage, `^kubectl port-forward .*`)
	launch.Start(t, exec.Command("bash", "-c", "exec "+forward)).Await("Forwarding")
	r.sh("curl -fsS http://localhost:34601/console/")
	verify := r.startWriter(1)

	// The only meta server restarts while the first replica server's stop hook runs.
	r.sh("helm upgrade arion deploy/helm/arion --reuse-values --set settings.log.format=json")
	r.awaitSettled()
	r.requireNoFailedHook()

	// An operator's drain outlasts a reinstallation, and the drains of the stop hooks do not.
	drained := r.address("replica", 0)
	r.sh("%s", arion("node drain "+drained+" --leaders --wait"))
	r.sh("helm uninstall arion; kubectl wait --for=delete pods --all --timeout=%v", timeout)
	r.sh("%s", install)
	r.await(arion("-q node drain_status"), `^[^\n]*`+drained+`[^\n]*\n$`)
	r.sh("%s", arion("node resume "+drained))
	r.sh("%s", arion("table create another"))
	verify()
}

func TestIPv6(t *testing.T) {
	r := newRelease(t, "kubernetes-ipv6", "default")
	r.installOnOneNode(" " + r.example("reference/helm.md", `--set settings.rpc.thft_host_ports=true`))
	require.Contains(t, r.podIP("arion-meta-0"), ":")
	verify := r.startWriter(1)
	r.sh("kubectl delete pod arion-replica-0")
	r.awaitSettled()
	r.killPods()
	verify()
}

func TestClusterWithTLS(t *testing.T) {
	r := newRelease(t, "kubernetes", "db")
	const values = "--set=tls.secret=arion-tls,settings.tls.mode=only,zone.from=node"
	r.sh("%s", r.example(installPage, `(?s)^arion cert init\n.*?--from-file=secret$`))
	r.sh("%s %s", r.installSmall(), values)
	r.await(arion("remote_command -t meta-server node.list"), `(?s)(zone-of-the-node.*){3}`)
	r.sh("%s", arion("shell -e 'table create t; use t; set before kill yes'"))
	r.killPods()
	r.await(arion("--table t get before kill"), `"yes"`)
	r.sh("helm upgrade arion deploy/helm/arion --reuse-values") // its check needs a certificate too

	r.sh("%s", r.example(installPage, `(?s)^kubectl -n db exec arion-meta-0 -- arion grant .*?prometheus\)"$`))
	token := r.sh("kubectl get secret arion-metrics -o jsonpath='{.data.token}' | base64 -d")
	objects := render(t, image, values, "--set=monitoring.podMonitor=true,monitoring.tokenSecret=arion-metrics")
	// Like Prometheus, dial the pod's IP address, and verify the name in the PodMonitor.
	endpoint := objects["PodMonitor/arion"].Spec.Endpoints[0]
	scrape := fmt.Sprintf("curl -fsS --cacert secret/ca.crt --resolve %[1]s:34601:%[2]s %[3]s://%[1]s:34601/metrics",
		endpoint.TLS.ServerName, r.podIP("arion-meta-0"), endpoint.Scheme)
	r.await(scrape+" -H 'Authorization: Bearer "+token+"'", "arion_meta_leader")
	out, err := r.try("%s", scrape)
	require.Error(t, err)
	require.Regexp(t, `error: 40[13]`, out)
}
