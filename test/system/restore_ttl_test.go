package system

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestRestoreUndoesATTLThatWasTooShort(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create t -e storage.shards=2,default_ttl=5,changes.keep=3600,changes.archive=file:saved")
		shell(t, c, "index create t by_n n")
		conn := c.Connect()
		write := func(hashKey string) {
			require.NoError(t, conn.Table("t").Set(t.Context(), []byte(hashKey), nil, []byte(`{"n":1}`)))
		}
		write("expired")
		time.Sleep(10 * time.Second)
		write("saved")
		shell(t, c, "backup create file:saved t --wait")
		time.Sleep(10 * time.Second)
		write("archived")
		write("deleted")
		require.NoError(t, conn.Table("t").Del(t.Context(), []byte("deleted"), nil))
		time.Sleep(time.Second)
		until := " --until " + time.Now().UTC().Format(time.RFC3339Nano)
		time.Sleep(20 * time.Second)

		for i, want := range []struct {
			flags, hashKey, report string
			expires                bool
		}{
			{flags: "", report: "are omitted"},
			{flags: until, report: "are omitted"},
			{flags: until + " --extend_ttl 1", report: "expired even so"},
			{flags: until + " --extend_ttl 1h", hashKey: "archived", report: "3600 seconds later", expires: true},
			{flags: until + " --clear_ttl", hashKey: "archived", report: "keeps its setting default_ttl"},
			{flags: " --clear_ttl", hashKey: "saved", report: "no longer expire"},
		} {
			name := fmt.Sprint("t", i)
			require.Contains(t, shell(t, c, "backup restore file:saved t --wait --as "+name+want.flags), want.report)
			var found []string
			within(t, time.Minute, "building the index", func() bool {
				found = nil
				for row, err := range conn.Table(name).QueryAll(t.Context(), client.Query{Where: "n = 1", Index: "by_n"}) {
					if err != nil {
						return false
					}
					found = append(found, string(row.HashKey))
					require.Equal(t, want.expires, !row.Expires.IsZero())
				}
				return true
			})
			require.Equal(t, want.hashKey, strings.Join(found, " "), want.flags)
		}
	})
}

func TestInvalidRestoredExpiriesAreRefused(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster.Cluster) {
		shell(t, c, "table create t -e storage.shards=1")
		shell(t, c, "backup create file:saved t --wait")
		for flags, want := range map[string]string{
			"--extend_ttl 0":              "at least one second",
			"--extend_ttl 1d --clear_ttl": "either",
		} {
			require.Contains(t, shellFailure(t, c, "backup restore file:saved t --as restored "+flags), want)
		}
		require.NotContains(t, shell(t, c, "ls -s all"), "restored")
	})
}
