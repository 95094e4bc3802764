package meta

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A server that guessed would start with an empty log, or under the id of another.
func TestUnreadablePlaceIsNeverGuessed(t *testing.T) {
	dir := t.TempDir()
	for text, why := range map[string]string{
		``:                             "damaged",
		`{"format":1,"replica_id":-1}`: "damaged",
		`{"format":2,"replica_id":1}`:  "newer release",
		`{"replica_id":1}`:             "makes no sense",
		`{"format":1}`:                 "makes no sense",
		`{"format":1,"replica_id":1,"raft":"../other/raft"}`: "makes no sense",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, placeFile), []byte(text), 0o600))
		_, err := RaftDir(dir)
		require.ErrorContains(t, err, why, text)
	}
}
