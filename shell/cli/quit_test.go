package cli

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

// Keys pressed while top runs must not reach the prompt, and the command typed after q must.
func TestKeysThatEndALivePage(t *testing.T) {
	for typed, left := range map[string]string{
		"qls\r":              "ls\r",
		"Qquit":              "quit",
		"\x03ls":             "ls",
		"drop temp\r\x1b[Aq": "",
		"until a hangup":     "",
	} {
		tty := bytes.NewBufferString(typed)
		readUntilQuit(tty)
		require.Equal(t, left, tty.String(), "%q", typed)
	}
}
