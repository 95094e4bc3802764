package onebox

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
)

func usual(dir string) *Options {
	return &Options{Dir: dir, Metas: 1, Replicas: 3, MetaPort: 34601, ReplicaPort: 34801}
}

func TestParseTable(t *testing.T) {
	for text, want := range map[string]Table{
		"temp":       {Name: "temp"},
		"temp:8":     {Name: "temp", Partitions: 8},
		"temp:4:1":   {Name: "temp", Partitions: 4, Replicas: 1},
		"a.b_c-d:16": {Name: "a.b_c-d", Partitions: 16},
		"ns:temp:8":  {Name: "ns:temp", Partitions: 8},
		"ns:7:8:2":   {Name: "ns:7", Partitions: 8, Replicas: 2},
	} {
		got, err := ParseTable(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "temp:", ":8", "temp:x", "temp:0", "temp:1", "temp:3", "temp:2048", "temp:8:0", "te mp:8", "temp:-8"} {
		_, err := ParseTable(text)
		require.Error(t, err, "%q", text)
	}
}

func TestValidate(t *testing.T) {
	require.NoError(t, usual("x").Validate())
	for name, spoil := range map[string]func(*Options){
		"--dir is required":                        func(o *Options) { o.Dir = "" },
		"--metas must be 1, 3 or 5, not 2":         func(o *Options) { o.Metas = 2 },
		"--replicas must be between 1 and 16":      func(o *Options) { o.Replicas = 0 },
		"--meta-port 80":                           func(o *Options) { o.MetaPort = 80 },
		"--replica-port 65534":                     func(o *Options) { o.ReplicaPort = 65534 },
		"replica1 and a port of meta1 would both":  func(o *Options) { o.ReplicaPort = 34601 },
		"rpc port of replica1 and a port of meta1": func(o *Options) { o.ReplicaPort = 24601 },
		"--table t is given twice":                 func(o *Options) { o.Tables = []Table{{Name: "t"}, {Name: "t"}} },
		"--table t needs 4 replicas, but there ":   func(o *Options) { o.Tables = []Table{{Name: "t", Replicas: 4}} },
	} {
		o := usual("x")
		spoil(o)
		require.ErrorContains(t, o.Validate(), name)
	}
}

func TestRecall(t *testing.T) {
	dir := t.TempDir()
	first := usual(dir)
	require.NoError(t, first.Recall(Flags{}), "a new directory has no record")
	first.Replicas = 1
	require.NoError(t, first.record())

	silent := usual(dir)
	require.NoError(t, silent.Recall(Flags{}))
	require.Equal(t, 1, silent.Replicas, "a flag that was not given follows the record")

	grown := usual(dir)
	require.NoError(t, grown.Recall(Flags{Replicas: true}))
	require.Equal(t, 3, grown.Replicas)
	require.NoError(t, grown.record())

	shrunk := usual(dir)
	shrunk.Replicas, shrunk.MetaPort = 2, 5001
	err := shrunk.Recall(Flags{Replicas: true, MetaPort: true})
	require.ErrorContains(t, err, "was created with --replicas 3, not 2")
	require.ErrorContains(t, err, "was created with --meta-port 34601, not 5001")
}

func TestPortInUseIsNamed(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	o := usual("x")
	o.MetaPort = l.Addr().(*net.TCPAddr).Port
	require.ErrorContains(t, o.checkPorts(), l.Addr().String()+", the rpc port of meta1")
}

// The remedy for a port in use is another --meta-port. Had the failed start recorded its layout, the
// directory would refuse that flag from then on.
func TestStartOnAPortInUseRecordsNoLayout(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	o := usual(t.TempDir())
	o.MetaPort = l.Addr().(*net.TCPAddr).Port
	o.Replicas = 0 // their ports need not be tried

	var out strings.Builder
	require.ErrorContains(t, Run(t.Context(), o, config.Default(), quiet(), &out), "the rpc port of meta1")
	require.Empty(t, out.String(), "scripts wait for READY")
	require.NoFileExists(t, filepath.Join(o.Dir, layoutFile))
}

// Raft groups remember their members' addresses. Only further replica servers leave those intact.
func TestOnlyTheNumberOfReplicaServersMayGrow(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, usual(dir).record())
	for flag, raise := range map[string]func(*Options, *Flags){
		"--metas":        func(o *Options, f *Flags) { o.Metas, f.Metas = 3, true },
		"--meta-port":    func(o *Options, f *Flags) { o.MetaPort, f.MetaPort = 34602, true },
		"--replica-port": func(o *Options, f *Flags) { o.ReplicaPort, f.ReplicaPort = 34802, true },
	} {
		t.Run(flag, func(t *testing.T) {
			o, given := usual(dir), Flags{}
			raise(o, &given)
			require.ErrorContains(t, o.Recall(given), "was created with "+flag)

			require.NoError(t, o.Recall(Flags{}), "a default gives way")
			require.Equal(t, usual(dir), o)
		})
	}
}

func TestBothSidesOfEachLimitOfTheLayout(t *testing.T) {
	for name, tc := range map[string]struct {
		set       func(*Options, int)
		good, bad int
	}{
		"most replica servers":         {func(o *Options, n int) { o.Replicas = n }, 16, 17},
		"most meta servers":            {func(o *Options, n int) { o.Metas = n }, 5, 7},
		"lowest port":                  {func(o *Options, n int) { o.MetaPort = n }, 1025, 1024},
		"highest first of three ports": {func(o *Options, n int) { o.ReplicaPort = n }, 65533, 65534},
		"meta behind the last replica": {func(o *Options, n int) { o.MetaPort = n }, 34804, 34803},
		"copies of a table":            {func(o *Options, n int) { o.Tables = []Table{{Name: "t", Replicas: n}} }, 3, 4},
	} {
		t.Run(name, func(t *testing.T) {
			o := usual("d")
			tc.set(o, tc.good)
			require.NoError(t, o.Validate())
			tc.set(o, tc.bad)
			require.Error(t, o.Validate())
		})
	}
}
