package helm

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (r *release) requireNoFailedHook() {
	r.t.Helper()
	require.Empty(r.t, r.sh("kubectl get events --field-selector=reason=FailedPreStopHook -o name"))
}

// Neither kubectl delete nor a rolling update consults the disruption budget, so only the hooks protect the quorums.
func TestClusterKeepsItsQuorumsWhenHooksStartTogether(t *testing.T) {
	r := newRelease(t, "kubernetes", "together")
	r.sh("%s", strings.Replace(r.installSmall(), "-n db", "-n together", 1))
	r.sh("%s", arion("table create t"))
	r.awaitSettled()
	verify := r.startWriter(3)

	// The cordon keeps the successor of a stopped pod pending, so the second pod of each role has to keep running.
	r.sh("kubectl cordon node")
	t.Cleanup(func() { r.sh("kubectl uncordon node") })
	r.sh("kubectl delete pod arion-{meta,replica}-{1,2} --wait=false")
	const pending = "kubectl get pods --field-selector=status.phase=Pending -o name"
	const oneOfEachRole = `\Apod/arion-meta-[12]\npod/arion-replica-[12]\n\z`
	r.await(pending, oneOfEachRole)
	// Outlast the permit of the first hook, and the 30 seconds after which a drain gives up.
	for end := time.Now().Add(40 * time.Second); time.Now().Before(end); time.Sleep(5 * time.Second) {
		require.Regexp(t, oneOfEachRole, r.sh(pending))
	}
	r.await(arion("--table t set two stopped yes"), "")
	r.await(arion("envs set audit writes --table t"), "")

	r.sh("kubectl uncordon node")
	r.await("kubectl get pods -o jsonpath='{.items[*].metadata.deletionTimestamp}'", "^$")
	r.awaitSettled()
	r.requireNoFailedHook()
	verify()
}

func TestClusterHookOutlastsARestartOfTheOnlyMetaServer(t *testing.T) {
	r := newRelease(t, "kubernetes", "single")
	r.installOnOneNode(" -n single --create-namespace")
	r.awaitSettled()

	// At this level no leader moves, so the hook passes its check of the quorums and then stays in its drain.
	r.sh("%s", arion("cluster level freezed --yes"))
	leader := regexp.MustCompile(`arion-replica-\d`).FindString(r.sh("%s", arion("shard list t --columns leader")))
	require.NotEmpty(t, leader)
	r.sh("kubectl delete pod %s --wait=false", leader)
	r.await(arion("-q node drain_status"), "moving")
	// Keep the meta server away for longer than the timeout of one call, which is ten seconds.
	t.Cleanup(func() { r.sh("kubectl uncordon node") })
	r.sh("kubectl cordon node; kubectl delete pod arion-meta-0; sleep 11; kubectl uncordon node")
	r.await(arion("cluster level steady"), "")

	r.await("kubectl get pods -o jsonpath='{.items[*].metadata.deletionTimestamp}'", "^$")
	r.awaitSettled()
	r.requireNoFailedHook()
	require.NotContains(t, r.sh("%s", arion("-q node drain_status")), "relieved")
}
