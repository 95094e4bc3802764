package oxia

import (
	"testing"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func TestOtherSetups(t *testing.T) {
	skip.IfShort(t)
	for _, setup := range []cluster.Setup{cluster.Named, cluster.IPv6, cluster.Container} {
		cluster.RunIn(t, setup,
			"TestOrderedClient", "TestCopyOfNamespace", "TestAtFollower", "TestLeaderDies", "TestShell")
	}
}
