package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/profile"
)

func TestAnExplicitPinOutlastsASwitchOfClusters(t *testing.T) {
	for origin, want := range map[string]int64{
		"flag --cluster-id":            111,
		"environment ARION_CLUSTER_ID": 111,
		"profile":                      222,
		"profile old":                  222,
	} {
		s := &Session{Origins: Origins{"cluster-id": origin}}
		s.ClusterID = 111
		s.Adopt(&profile.Profile{Name: "new", ClusterID: 222})
		require.Equal(t, want, s.ClusterID, origin)
	}
}
