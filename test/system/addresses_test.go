package system

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// addressCases run in this order, on four nodes and a table t of one shard. In a line, LEADER, FOLLOWER and SPARE stand
// for nodes by their present part in that shard, and NODE for the same node throughout. The output must match prints,
// in which NAME is the address that NODE advertises.
var addressCases = []struct{ line, prints string }{
	{"node disk NODE", "(?m)^1 row"},
	{"node disk --node LEADER --shards", `t\.0|ID\.0`},
	{"node check_stop NODE --wait_for 1m", "can be stopped"},
	{"cluster restart --node NODE --dry-run", "1 node"},
	{"server_info -l NODE", "1 server, 0 failed"},
	{"server_stat -n NODE", "1 server, 0 failed"},
	{"server_config -l NODE", "1 server, 0 failed"},
	{"flush_log -l NODE", "1 server, 0 failed"},
	{"remote_command -l NODE help", "1 server, 0 failed"},
	{"detect_hotkey -a ID -p 0 -t read -c start -d LEADER", "-c query"},
	{"detect_hotkey -a ID -p 0 -t read -c stop -d LEADER", "stop"},

	{"node add_disk NODE extra:DIRECTORY", "extra"},
	{"node move_to_disk NODE everywhere.0 extra --dry-run", "would"},
	{"node remove_disk NODE extra", "extra"},

	{"node drain NODE --dry-run", "as leader"},
	{"node drain NODE --leaders --wait", "NAME +relieved"},
	{"node drain_status NODE", "NAME +relieved"},
	{"job show drain:NODE", "drain:NAME"},
	{"job wait drain:NODE", "drain:"},
	{"job cancel drain:NODE", "NAME is active"},
	{"node resume NODE", "NAME is active"},
	{"cluster events NODE", "NAME"},
	{"remote_command -t meta-server node.drain NODE leaders", "NAME is relieved"},
	{"remote_command -t meta-server node.drain-status NODE", "NAME +relieved"},
	{"remote_command -t meta-server node.resume NODE", "NAME is active"},
	{"remote_command -t meta-server node.needed NODE", "1 server, 0 failed"},
	{"remote_command -t meta-server node.stop-permit NODE", "1 server, 0 failed"},
	{"remote_command -t meta-server catalog.merge NODE", "1 server, 0 failed"},

	{"balance -g ID.0 -p move_pri -f LEADER -t FOLLOWER --dry-run", "would"},
	{"balance -g ID.0 -p copy_sec -f FOLLOWER -t SPARE --dry-run", "would"},
	{"shard lead t.0 FOLLOWER", "accepted"},
	{"propose -g ID.0 -p UPGRADE_TO_PRIMARY -t LEADER -n FOLLOWER", "accepted|ERR_OK"},
	{"shard add t.0 SPARE", "accepted"},
	{"shard remove t.0 FOLLOWER", "accepted"},

	// These are refused, for a reason which shows that the server was recognised.
	{"shard add t.0 FOLLOWER", "error.*already has a replica of the shard"},
	{"node replace NODE --dry-run", "error.*NAME is not waiting"},
	{"node replace NODE", "error.*NAME is not waiting"},
	{"node forget NODE --dry-run", "error.*NAME is alive"},
	{"node forget NODE", "error.*NAME is alive"},
	{"remote_command -t meta-server node.replace NODE", "NAME is not waiting.*1 failed"},
	{"remote_command -t meta-server node.forget NODE", "NAME is alive.*1 failed"},
	{"cluster add_meta META", "error.*already"},
	{"cluster remove_meta META", "error.*meta server 1 cannot"},
	{"remote_command -t meta-server meta.add META", "already.*1 failed"},
	{"remote_command -t meta-server meta.remove META", "meta server 1 cannot.*1 failed"},
}

// dialsOtherSystems are the commands whose address is not one that Arion prints.
var dialsOtherSystems = []string{"copy_oxia", "copy_aerospike", "copy_redis"}

func TestEveryCommandWithAnAddressHasACase(t *testing.T) {
	var covered []string
	for _, c := range addressCases {
		words := strings.Fields(c.line)
		covered = append(append(covered, command.Name(words)), words...)
	}
	argument := regexp.MustCompile(`[<[](node|server|address|host|job|subject)s?\b`)
	flag := regexp.MustCompile(`^(node|node_list|server|address|host)s?:|: (only )?(this |these )?(node|server)s?\b`)
	for _, group := range cli.Groups() {
		for _, v := range group.Verbs {
			takes, flags := argument.MatchString(v.Use), new(pflag.FlagSet)
			if v.Flags != nil {
				v.Flags(flags)
			}
			flags.VisitAll(func(f *pflag.Flag) { takes = takes || flag.MatchString(f.Name+": "+f.Usage) })
			if takes && !slices.Contains(dialsOtherSystems, v.Name()) {
				assert.True(t, slices.Contains(covered, v.Name()), "add %s to addressCases", v.Name())
			}
		}
	}
	for _, name := range metacmd.Names() {
		if strings.Contains(metacmd.ArgsOf(name), "ADDR") {
			assert.True(t, slices.Contains(covered, name), "add %s to addressCases", name)
		}
	}
}

func TestAddressesInOtherSetups(t *testing.T) {
	skip.IfShort(t)
	for _, setup := range []cluster.Setup{cluster.Named, cluster.IPv6, cluster.Container} {
		cluster.RunIn(t, setup, "TestCommandsTakeEachFormOfAnAddress")
	}
}

func TestCommandsTakeEachFormOfAnAddress(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Replicas: 4, Zones: []string{"east"}})
	conn := c.Connect()
	s := addressScene{t, c, admin.New(conn)}
	s.run("cluster level steady", "steady", c.Addr)
	oneShard := map[string]string{setting.Shards: "1"}
	_, err := s.admin.CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 2, Envs: oneShard})
	require.NoError(t, err)
	_, err = s.admin.CreateTable(t.Context(), "everywhere", admin.CreateOptions{Partitions: 2, Replicas: 4})
	require.NoError(t, err)
	require.NoError(t, conn.Table("t").Set(t.Context(), []byte("k"), nil, []byte("v")))
	for _, name := range c.Replicas() {
		c.Stop(name)
	}
	for _, name := range c.Replicas() {
		c.Restart(name)
	}
	c.WaitReady()
	s.run("node list -o csv --columns node,zone,name", regexp.QuoteMeta(c.Addr(steadyNode))+",east,NAME", c.Addr)
	s.run("node list -o csv", "^node,status\r?\n", c.Addr)
	value, err := conn.Table("t").Get(t.Context(), []byte("k"), nil)
	require.NoError(t, err)
	require.Equal(t, "v", string(value))

	forms := []func(string) string{c.Addr}
	if cluster.CurrentSetup() == cluster.Named {
		forms = append(forms, c.Advertised)
	}
	for _, form := range forms {
		for _, tc := range addressCases {
			s.run(tc.line, tc.prints, form)
		}
		s.console("history?minutes=5&node=" + url.QueryEscape(form(steadyNode)))
	}
	type node struct{ Address, Name, Zone string }
	var overview struct{ Nodes []node }
	require.NoError(t, json.Unmarshal(s.console("cluster"), &overview))
	require.Contains(t, overview.Nodes, node{c.Addr(steadyNode), c.Advertised(steadyNode), "east"})
}

// steadyNode is the NODE of addressCases.
const steadyNode = "replica2"

type addressScene struct {
	t       *testing.T
	cluster *cluster.Cluster
	admin   *admin.Admin
}

// run repeats a line until it prints what is wanted, since the change of an earlier line may still be under way.
func (s addressScene) run(line, prints string, form func(server string) string) {
	s.cluster.Eventually(line, func() error {
		words := s.words(form)
		stdout, stderr, status := s.cluster.Shell(s.t.Context(), strings.Fields(words.Replace(line))...)
		fails := strings.HasPrefix(prints, "error") || strings.HasSuffix(prints, "1 failed")
		if fails == (status == 0) || !regexp.MustCompile("(?s)"+words.Replace(prints)).MatchString(stdout+stderr) {
			return fmt.Errorf("%s: status %d\n%s%s", words.Replace(line), status, stdout, stderr)
		}
		return nil
	})
}

// words fills in the capitals of addressCases.
func (s addressScene) words(form func(server string) string) *strings.Replacer {
	c := s.cluster
	at, _ := s.admin.Placement(s.t.Context(), "t.0") // without it, a line that needs the shard fails
	pairs := []string{
		"NODE", form(steadyNode), "NAME", regexp.QuoteMeta(c.Advertised(steadyNode)), "META", c.Metas()[0],
		"ID", fmt.Sprint(at.Partition.Table), "DIRECTORY", s.t.TempDir(),
	}
	for _, server := range c.Replicas() {
		part := "SPARE"
		if at.Leader == c.Advertised(server) {
			part = "LEADER"
		} else if slices.Contains(at.Followers, c.Advertised(server)) {
			part = "FOLLOWER"
		}
		pairs = append(pairs, part, form(server))
	}
	return strings.NewReplacer(pairs...)
}

func (s addressScene) console(route string) []byte {
	resp, err := http.Get("http://" + s.cluster.Metas()[0] + "/api/v1/" + route)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	require.Equal(s.t, http.StatusOK, resp.StatusCode, "%s", body)
	return body
}
