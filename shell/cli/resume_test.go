package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/render"
)

func TestAdviceToResumeQuotesAPathWithSpaces(t *testing.T) {
	for path, want := range map[string]string{
		"/tmp/arion-export-1":    "/tmp/arion-export-1",
		"/my files/arion-export": `"/my files/arion-export"`,
	} {
		advice := (&Partial{Path: path}).advise(render.Failure{Exit: ExitFailed}).Try
		require.Equal(t, "repeat the command with --resume "+want, advice)
	}
}
