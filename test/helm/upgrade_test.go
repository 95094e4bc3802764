package helm

import (
	"flag"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/version"
)

var (
	lastCommit  = flag.String("helm.last-commit", "", "the commit of the last release, for its chart")
	lastProgram = flag.String("helm.last-program", "", "the program of the last release")
)

const upgrade = "helm upgrade arion deploy/helm/arion --reuse-values "

// loadLastRelease unpacks the chart of the last release into the directory last, and loads an image with the tag last.
// The image has the program's libraries too, since only packages are linked statically.
func (r *release) loadLastRelease() {
	r.sh(`mkdir last; git -C deploy/.. archive %s deploy/helm | tar -x -C last
		libraries=$(ldd %[2]s | grep -o '/\S*' | sed 's/.*/&=&/') || true
		GOWORK=off go run -C deploy/image -trimpath . --name %[3]s:last --out $PWD/last/image.tar /usr/bin/arion=%[2]s $libraries
		ctr -n k8s.io images import last/image.tar`, *lastCommit, *lastProgram, registry)
}

// refuses runs a script that must fail with a message.
func (r *release) refuses(script, message string) {
	r.t.Helper()
	out, err := r.try("%s", script)
	require.Error(r.t, err, out)
	require.Contains(r.t, out, message)
}

// TestClusterUpgradesAndScales takes a cluster through its life under load, in a namespace with strict admission rules.
func TestClusterUpgradesAndScales(t *testing.T) {
	r := newRelease(t, "kubernetes", "strict")
	r.loadLastRelease()
	r.sh(`kubectl create namespace strict
		kubectl label namespace strict pod-security.kubernetes.io/enforce=restricted
		kubectl create quota cpu --hard=limits.cpu=15`)
	r.sh(
		"cd last; %s --set image.tag=last,meta.resources.limits.cpu=2,replica.resources.limits.cpu=2,meta.storage=1.1Gi,%s",
		strings.Replace(r.installSmall(), "-n db", "-n strict", 1),
		"replica.storage=1.5Ti,upgradeCheck.waitSeconds=10",
	)
	r.sh("%s", arion("table create t"))
	r.awaitSettled()
	verify := r.startWriter(3)

	const toNew = upgrade + "--set image.tag=" + version.Release
	r.refuses(toNew+",replica.storage=2Ti", "replica.storage is 1536Gi")
	r.refuses(toNew+",meta.storageClass=fast", "meta.storageClass is")
	r.requireImage("last")
	for _, step := range []struct{ script, tag string }{
		{toNew, version.Release}, {"helm rollback arion 1", "last"}, {toNew, version.Release},
	} {
		r.sh("%s", step.script)
		r.awaitSettled()
		r.requireImage(step.tag)
	}
	r.sh("%s", arion("cluster finalize --yes"))

	r.scaleUpAndDown()
	r.checkGuardsWhileServerIsDown()

	// These are the manual's steps after the claims have grown. Local volumes cannot grow.
	replaceSet := r.example("reference/helm.md", `^kubectl .*--cascade=orphan\nhelm upgrade .*`)
	r.sh("%s", strings.ReplaceAll(replaceSet, "-n db", "-n strict"))
	r.awaitSettled()
	verify()
}

func (r *release) scaleUpAndDown() {
	added := r.address("replica", 3)
	r.sh(upgrade + "--set replica.replicas=4")
	r.awaitSettled()
	r.await(arion("table show t --detailed"), r.podIP("arion-replica-3")+":")

	r.sh("%s", arion("node drain "+added+" --wait"))
	r.sh(upgrade + "--set replica.replicas=3")
	r.sh("kubectl wait --for=delete pod/arion-replica-3 --timeout=%v", timeout)
	r.await(arion("node forget "+added+" --yes"), "")
	r.sh("kubectl delete pvc data-arion-replica-3")
	require.NotContains(r.t, r.sh("%s", arion("node list")), added)
	r.awaitSettled()
}

// checkGuardsWhileServerIsDown checks that neither an upgrade nor a rollback stops a second server.
func (r *release) checkGuardsWhileServerIsDown() {
	running := strings.TrimSpace(r.sh("helm status arion | sed -n 's/^REVISION: //p'"))
	r.sh(
		"kubectl scale statefulset arion-replica --replicas=2; kubectl wait --for=delete pod/arion-replica-2 --timeout=%v",
		timeout,
	)
	r.refuses(upgrade+"--set image.tag=last", "arion-upgrade-check")
	require.Contains(r.t, r.sh("kubectl logs job/arion-upgrade-check"), "cannot spare")
	r.refuses("helm rollback arion 1", "arion-upgrade-check")
	r.requireImage(version.Release)
	r.sh("kubectl scale statefulset arion-replica --replicas=3")
	r.awaitSettled()
	r.sh("helm rollback arion %s", running) // Helm accepts no upgrade while the refused rollback is pending
}
