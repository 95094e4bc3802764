package oxia

import (
	"testing"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/tier"
)

func TestOtherSetups(t *testing.T) {
	tier.Deep(t)
	tier.NoRace(t, "drives other processes")
	for _, setup := range []cluster.Setup{cluster.Named, cluster.IPv6, cluster.Container} {
		cluster.RunIn(t, setup,
			"TestOrderedClient", "TestCopyOfNamespace", "TestAtFollower", "TestLeaderDies", "TestShell")
	}
}
