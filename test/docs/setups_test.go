package docs

import (
	"testing"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/tier"
)

func TestOtherSetups(t *testing.T) {
	tier.Deep(t)
	t.Setenv("ARION_BIN", cluster.Binary(t))
	cluster.RunIn(t, cluster.Named, "TestExamplesPrintWhatIsShown", "TestCommandsOfPagesSucceed")
	cluster.RunIn(t, cluster.IPv6, "TestExamplesPrintWhatIsShown")
	cluster.RunIn(t, cluster.Container, "TestExamplesPrintWhatIsShown")
}
