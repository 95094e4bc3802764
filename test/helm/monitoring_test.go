package helm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPodMonitorLabelsTheCluster(t *testing.T) {
	monitor := render(t, image, "--set=monitoring.podMonitor=true")["PodMonitor/arion"]
	labels := map[string]string{}
	for _, r := range monitor.Spec.Endpoints[0].Relabelings {
		labels[r.Label] = r.Replacement
	}
	require.Equal(t, "arion", labels["job"])
	require.Equal(t, "db/arion", labels["arion_cluster"])
}
