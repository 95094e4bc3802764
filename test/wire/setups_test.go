package wire

import (
	"testing"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// The recorded exchanges of Pegasus are left out, since they contain small table ids, and assume IPv4 and one shard.
func TestOtherSetups(t *testing.T) {
	skip.IfShort(t)
	for _, setup := range []cluster.Setup{cluster.Named, cluster.IPv6, cluster.Container} {
		cluster.RunIn(t, setup,
			"TestRecordedAerospike", "TestCopyAerospike", "TestForwarded", "TestServerWithoutTable",
			"TestScanAcrossASplit")
	}
}
