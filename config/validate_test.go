package config

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each bound is tried from both sides, and the error names the setting.
func TestBounds(t *testing.T) {
	for _, tc := range []struct {
		key       string
		good, bad any
	}{
		{"node.memory", "128MB", "127MB"},
		{"node.cluster", "c", ""},
		{"rpc.listen", "h:65535", "h:65536"},
		{"rpc.advertise", "[::1]:1", "[::]:1"},
		{"rpc.max_conns", 1, 0},
		{"rpc.max_in_flight", 1, 0},
		{"rpc.max_in_flight_bytes", "64MB", "63MB"},
		{"raft.tick", "1ms", "0"},
		{"raft.tick", "1s", "1001ms"},
		{"raft.tick", "2ms", "1500us"},
		{"raft.election_ticks", 5, 4},
		{"raft.heartbeat_ticks", 1, 0},
		{"raft.snapshot_entries", 100, 99},
		{"raft.sync_interval", "1ms", "999us"},
		{"raft.sync_interval", "10s", "-1s"},
		{"raft.max_in_mem_log", "1MB", "1023KB"},
		{"tls.anonymous_port_offset", 65535 - 34801, 65536 - 34801},
		{"tls.anonymous_port_offset", -34800, -34801},
		{"tls.min_version", "1.2", "1.1"},
		{"tls.min_version", "1.3", "TLSv1.3"},
		{"tls.min_version", 1.3, 1.0},
		{"meta.servers", "a:1,b:1,c:1", "a:1,b:1,a:1"},
		{"meta.servers", "a:1,b:1,c:1", "a:1, b:1, c:1"},
		{"meta.suspect_after", "1s", "999ms"},
		{"meta.replace_after", "5s", "4s"},
		{"meta.drop_reserve", "1s", "999ms"},
		{"replica.block_cache", "65MB", "64MB"},
		{"replica.row_cache_percent", 90, 91},
		{"replica.row_cache_percent", 0, -1},
		{"replica.write_buffer", "4MB", "3MB"},
		{"replica.background_jobs", 64, 65},
		{"backup.dir", "/backups", "backups"},
		{"log.format", "json", "JSON"},
	} {
		t.Run(tc.key, func(t *testing.T) {
			_, err := Load("", map[string]any{tc.key: tc.good})
			require.NoError(t, err)
			_, err = Load("", map[string]any{tc.key: tc.bad})
			var problems Problems
			require.ErrorAs(t, err, &problems, tc.bad)
			require.Equal(t, tc.key, problems[0].Key)
		})
	}
}

func TestNoWildcardIsToldToOthers(t *testing.T) {
	for _, section := range []string{"rpc", "raft", "gossip"} {
		for advertise, usable := range map[string]bool{"": false, "0.0.0.0:7000": false, "10.0.0.1:7000": true} {
			_, err := Load("", map[string]any{section + ".listen": "0.0.0.0:7000", section + ".advertise": advertise})
			if usable {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, section+".advertise")
			}
		}
	}
}

func TestOnlyAJoiningMetaKnowsAnEvenNumber(t *testing.T) {
	c := Default()
	c.Meta.Servers = nil
	for n := range 8 {
		c.Meta.Join = false
		require.Equal(t, n == 1 || n == 3 || n == 5, c.Validate() == nil, n)
		c.Meta.Join = true
		require.Equal(t, n >= 1 && n <= 6, c.Validate() == nil, n)
		c.Meta.Servers = append(c.Meta.Servers, fmt.Sprintf("meta%d:1", n))
	}
}

func TestZeroNeedsNoUnitInAnyFormat(t *testing.T) {
	for name, text := range map[string]string{
		"a.toml": "[raft]\nsnapshot_rate = 0\nsync_interval = 0",
		"a.yaml": "raft: {snapshot_rate: 0, sync_interval: 0}",
		"a.json": `{"raft": {"snapshot_rate": 0, "sync_interval": 0}}`,
	} {
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		c, err := Load(path, nil)
		require.NoError(t, err)
		require.Zero(t, c.Raft.SnapshotRate)
	}
}

// What a server logs as its settings can be given to another.
func TestEffectiveSettingsLoadAgain(t *testing.T) {
	c, err := Load("", map[string]any{"node.memory": "1000MB", "raft.sync_interval": "1.5s", "meta.servers": "a:1,b:1,c:1"})
	require.NoError(t, err)
	again, err := Load("", c.Effective())
	require.NoError(t, err)
	require.Equal(t, c, again)
}

func TestEveryRPCPortHasTwoUnprivilegedOthers(t *testing.T) {
	for port := 1; port <= math.MaxUint16; port++ {
		a, b := derivePort(port, raftPortOffset), derivePort(port, gossipPortOffset)
		if min(a, b) <= 1024 || max(a, b) > math.MaxUint16 || a == b {
			t.Fatalf("port %d gives %d and %d", port, a, b)
		}
	}
}

// The lease gives three ticks away as its margin.
func TestElectionTimeoutLeavesRoomForALease(t *testing.T) {
	for ticks, valid := range map[int]bool{3: false, 4: true} {
		_, err := Load("", map[string]any{"raft.heartbeat_ticks": 1, "raft.election_ticks": ticks})
		require.Equal(t, valid, err == nil)
	}
}

func TestMetaServerHasNoRaftAddressOfItsOwn(t *testing.T) {
	for _, name := range []string{"raft.listen", "raft.advertise"} {
		c, err := Load("samples/meta.toml", map[string]any{name: "10.0.0.1:7000"})
		require.NoError(t, err)
		require.ErrorContains(t, c.ValidateMeta(), name+" must be empty")
	}
}

func TestDataDirectoriesAreDistinct(t *testing.T) {
	for list, want := range map[string]string{"/a,/b": "", "/a,,/b": "empty entry", "/a,/b/../a/": "twice"} {
		t.Setenv("ARION_REPLICA_DATA_DIRS", list)
		c, err := Load("", nil)
		if want != "" {
			require.ErrorContains(t, err, want)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, []string{"/a", "/b"}, c.Replica.DataDirs.List())
	}
}

func TestDataDirectoriesAsAFileListsThem(t *testing.T) {
	c, err := Load("", map[string]any{"replica.data_dirs": []any{"/a,b", "/c"}})
	require.NoError(t, err)
	require.Equal(t, []string{"/a,b", "/c"}, c.Replica.DataDirs.List())
	require.Empty(t, Default().Replica.DataDirs.List())
	for _, wrong := range []any{7, []any{"/a", 7}} {
		_, err = Load("", map[string]any{"replica.data_dirs": wrong})
		require.ErrorContains(t, err, "a list of strings")
	}
}
