package config

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDefaultIsValid(t *testing.T) {
	require.NoError(t, Default().Validate())
}

func TestSampleEqualsDefaults(t *testing.T) {
	got, err := Load("samples/arion.toml", nil)
	require.NoError(t, err)
	require.Equal(t, Default(), got)

	text, err := os.ReadFile("samples/arion.toml")
	require.NoError(t, err)
	for _, s := range Default().Settings() {
		_, key, _ := strings.Cut(s.Key, ".")
		require.Regexp(t, "\n#?"+key+" = ", string(text), "%s is missing in the sample", s.Key)
	}
}

func TestRoleSamplesLoad(t *testing.T) {
	meta, err := Load("samples/meta.toml", nil)
	require.NoError(t, err)
	require.NoError(t, meta.ValidateMeta())

	replica, err := Load("samples/replica.toml", nil)
	require.NoError(t, err)
	require.Equal(t, "10.0.0.11:34801", replica.RPCAddress())
	require.Error(t, replica.ValidateMeta())
}

func TestAtMostFortyNineSettings(t *testing.T) {
	require.LessOrEqual(t, len(Default().Settings()), 49)
}

// Each bad file has one mistake, and expect.txt says how it is reported.
func TestBadFiles(t *testing.T) {
	expect := readExpectations(t)
	files, err := filepath.Glob("testdata/*.bad.toml")
	require.NoError(t, err)
	require.Len(t, files, len(expect))
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".bad.toml")
		t.Run(name, func(t *testing.T) {
			require.Contains(t, expect, name)
			_, err := Load(file, nil)
			require.ErrorContains(t, err, expect[name])
			require.ErrorContains(t, err, file, "the message must name the file")
		})
	}
}

func readExpectations(t *testing.T) map[string]string {
	text, err := os.ReadFile("testdata/expect.txt")
	require.NoError(t, err)
	expect := make(map[string]string)
	for _, line := range strings.Split(string(text), "\n") {
		if name, want, ok := strings.Cut(line, ": "); ok && !strings.HasPrefix(line, "#") {
			expect[name] = want
		}
	}
	return expect
}

// A value of the wrong kind is looked for where it was given.
func TestWrongKindElsewhere(t *testing.T) {
	t.Setenv("ARION_RAFT_ELECTION_TICKS", "ten")
	_, err := Load("testdata/wrong_type.bad.toml", nil)
	require.ErrorContains(t, err, "raft.election_ticks from ARION_RAFT_ELECTION_TICKS must be a whole number")
	_, err = Load("", map[string]any{"raft.election_ticks": "ten"})
	require.ErrorContains(t, err, "raft.election_ticks must be a whole number")
}

func TestMissingFile(t *testing.T) {
	_, err := Load(filepath.Join(t.TempDir(), "none.toml"), nil)
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestPrecedence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "c.toml")
	require.NoError(t, os.WriteFile(file, []byte("[node]\ndir = \"file\"\nname = \"file\"\nzone = \"file\"\n"), 0o600))
	t.Setenv("ARION_NODE_NAME", "env")
	t.Setenv("ARION_NODE_ZONE", "env")

	c, err := Load(file, map[string]any{"node.zone": "flag"})
	require.NoError(t, err)
	require.Equal(t, Node{Dir: "file", Name: "env", Zone: "flag", Cluster: "arion", SlowMonitor: true}, c.Node)
}

func TestEnvironmentAlone(t *testing.T) {
	t.Setenv("ARION_META_SERVERS", "10.0.0.1:34601,10.0.0.2:34601,10.0.0.3:34601")
	t.Setenv("ARION_RAFT_TICK", "20ms")
	t.Setenv("ARION_REPLICA_BLOCK_CACHE", "1GB")
	t.Setenv("ARION_RPC_THFT_HOST_PORTS", "true")
	c, err := Load("", nil)
	require.NoError(t, err)
	require.Len(t, c.Meta.Servers, 3)
	require.Equal(t, 20*time.Millisecond, c.Raft.Tick)
	require.Equal(t, GB, c.Replica.BlockCache)
	require.True(t, c.RPC.ThftHostPorts)
}

// What the shell reads from the environment must not reach a server's settings.
func TestVariablesOfTheShell(t *testing.T) {
	for _, section := range []string{"META", "LOG", "NODE", "RPC", "RAFT", "REPLICA", "GOSSIP"} {
		t.Setenv("ARION_"+section, "127.0.0.1:34601")
	}
	c, err := Load("", nil)
	require.NoError(t, err)
	require.Equal(t, Default(), c)
}

func TestMistypedEnvironment(t *testing.T) {
	t.Setenv("ARION_RAFT_TICKS", "20ms")
	t.Setenv("ARION_HISTORY", "belongs to the shell")
	t.Setenv("ARION_META", "so does this")
	_, err := Load("", nil)
	require.EqualError(t, err, "ARION_RAFT_TICKS is not a setting; did you mean ARION_RAFT_TICK?")
}

func TestMistypedSectionInTheEnvironment(t *testing.T) {
	for _, name := range []string{
		"ARION_TSL_CERTS", "ARION_SSL_CERTS", "ARION_TLSCERTS", "ARION__TLS_CERTS", "ARION_TSL_CERT", "ARION_tls_certs",
	} {
		err := checkEnvNames([]string{name + "=x"})
		require.EqualError(t, err, name+" is not a setting; did you mean ARION_TLS_CERTS?")
	}
	for _, ofATool := range strings.Fields(`BACKUP_DIR BIN CA CERT CLUSTER_ID CTX HISTORY HOST LIB LOGIN META METAS
		NEW_PASSWORD ONEBOX_ADVERTISE ONEBOX_LISTEN ONEBOX_REMOTE_ADMIN ONEBOX_TABLES OUTPUT PASSWORD PORT PROFILES SEED
		SERVERS SERVER_NAME STRICT TABLE TEST_LOG TIMEOUT TOKEN USER`) {
		require.NoError(t, checkEnvNames([]string{"ARION_" + ofATool + "=x"}))
	}
	require.NoError(t, checkEnvNames([]string{"ARION_TLS_CERTS=x", "ORION_LOG_LEVEL=x"}))
}

func TestTypedOverrides(t *testing.T) {
	c, err := Load("", map[string]any{
		"meta.servers":        []string{"127.0.0.1:1601"},
		"replica.block_cache": "96MB",
		"rpc.listen":          "127.0.0.1:1801",
	})
	require.NoError(t, err)
	require.Equal(t, []string{"127.0.0.1:1601"}, c.Meta.Servers)
	require.Equal(t, 96*MB, c.Replica.BlockCache)
}

func TestValidateReportsEverything(t *testing.T) {
	c := Default()
	c.Node.Dir = ""
	c.Raft.Tick = 0
	c.Log.Format = "xml"
	err := c.Validate()
	for _, key := range []string{"node.dir", "raft.tick", "log.format"} {
		require.ErrorContains(t, err, key)
	}
	var problems Problems
	require.ErrorAs(t, err, &problems)
	require.Len(t, problems, 3)
}

// The same mistake must give the same message at every start, even if two settings are equally
// close to the mistyped name, and in whatever order the environment lists its variables.
func TestMessageAboutTheEnvironmentIsStable(t *testing.T) {
	environ := []string{"ARION_RAFT_TIK=1s", "ARION_NODE_XXXE=a"}
	first := checkEnvNames(environ)
	require.ErrorContains(t, first, "ARION_NODE_XXXE is not a setting; did you mean ARION_NODE_NAME?", "as close as ARION_NODE_ZONE")
	for range 20 {
		slices.Reverse(environ)
		require.Equal(t, first, checkEnvNames(environ))
	}
}

// A bare 100 would be nanoseconds or bytes. No setting may take it, in a file or from the environment.
func TestEveryDurationAndSizeNeedsAUnit(t *testing.T) {
	for section := range reflect.TypeFor[Config]().Fields() {
		if !section.IsExported() {
			continue
		}
		for field := range section.Type.Fields() {
			if field.Type.Kind() != reflect.Int64 {
				continue
			}
			name := section.Tag.Get("mapstructure") + "." + field.Tag.Get("mapstructure")
			t.Run(name, func(t *testing.T) {
				_, err := loadText(t, "a.toml", name+" = 100")
				require.ErrorContains(t, err, "needs a unit")

				t.Setenv(envName(name), "100")
				_, err = Load("", nil)
				require.ErrorContains(t, err, "from "+envName(name))
			})
		}
	}
}

// Templates for containers leave variables empty. That must not turn encryption off.
func TestEmptyVariableLeavesTheFileInForce(t *testing.T) {
	t.Setenv("ARION_TLS_CERTS", "")
	c, err := loadText(t, "a.toml", "[tls]\ncerts = '/certs'")
	require.NoError(t, err)
	require.Equal(t, "/certs", c.TLS.Certs)
}

// The position in meta.servers is a founder's id, so lists are neither merged nor sorted.
func TestListOfTheEnvironmentReplacesThatOfTheFile(t *testing.T) {
	t.Setenv("ARION_META_SERVERS", "z:1,y:1,x:1")
	c, err := loadText(t, "a.toml", "[meta]\nservers = ['a:1', 'b:1', 'c:1', 'd:1', 'e:1']")
	require.NoError(t, err)
	require.Equal(t, []string{"z:1", "y:1", "x:1"}, c.Meta.Servers)
}
