package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCursorOfACopyFromAerospike(t *testing.T) {
	s := newShell(t)
	line := "copy_aerospike " + s.kv.Node(0).Addr() + " test --cursor_file c --since 2h"
	s.ok(line)
	var cursor aerospikeCursor
	require.NoError(t, readCursor("c", &cursor))
	require.NotContains(t, cursor.Copy, "Z", "an age means another moment at each run, and is the same copy")
	s.ok(line)
	s.rejects(map[string]string{
		line + " --table other": "another copy", line + " --set users": "another copy", line + " --since 3h": "another copy",
		line + " --source_user ada": "--source_password_file", line + " --source_ca c": "no certificate",
	})
}

// With the cursor of a finished copy nothing would be copied, and that would be a success.
func TestCursorOfAnotherCopyFromOxia(t *testing.T) {
	s := newShell(t)
	s.useOrdered()
	s.write("c", `{"Copy":"namespace \"default\" to \"first\"","Shards":{"0":{"Copied":true}}}`)
	s.rejects(map[string]string{"copy_oxia 127.0.0.1:1 --cursor_file c": "another copy"})
}
