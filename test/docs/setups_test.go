package docs

import (
	"testing"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func TestOtherSetups(t *testing.T) {
	skip.IfShort(t)
	t.Setenv("ARION_BIN", cluster.Binary(t))
	cluster.RunIn(t, cluster.Named, "TestExamplesPrintWhatIsShown", "TestCommandsOfPagesSucceed")
	cluster.RunIn(t, cluster.IPv6, "TestExamplesPrintWhatIsShown")
	cluster.RunIn(t, cluster.Container, "TestExamplesPrintWhatIsShown")
}
