package aerospike

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/setcount"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// counted is ask for a command that needs a census. A busy machine may take long for one, and the server
// would then answer without counts, or with older ones.
func (c *client) counted(command string) string {
	c.t.Helper()
	f := &c.front.censuses
	f.mu.Lock()
	f.byTable = nil
	f.mu.Unlock()
	_, err := c.front.count(gatetest.Table, time.Now(), gatetest.Patience)
	require.NoError(c.t, err)
	local := c.front.o.Inventory
	require.Eventually(c.t, func() bool { // a slow recount is followed by a pause
		local.RefreshCounts(c.t.Context(), gatetest.Table, gatetest.Patience)
		return local.CountAccuracies()[gatetest.Table] == setcount.Exact
	}, gatetest.Patience, time.Millisecond)
	return c.ask(command)
}

func TestFiguresOfANamespace(t *testing.T) {
	s, c := alone(t)
	c.fill(30)
	c.expect(aerospike.OK, add("other", 1, 1).living(1000))
	c.expect(aerospike.NotFound, get("other", 2))
	require.Subset(t, strings.Split(c.counted("namespace/t"), ";"), strings.Fields(`objects=31 master_objects=31 prole_objects=0
		non_expirable_objects=30 data_used_bytes=1504 unavailable_partitions=0 replication-factor=3 stop_writes=false
		batch_sub_write_success=30 client_write_success=1 client_read_not_found=1 client_read_success=0`))
	require.Equal(t, "31", c.ask("objects"))
	require.Contains(t, c.ask("statistics"), ";objects=31;")
	require.Equal(t, "units=bytes:[32-64)=30:[64-128)=1", c.ask("histogram:namespace=t;type=object-size"))
	require.Contains(t, c.ask("histogram:namespace=t;type=object-size-linear"), ":bucket-width=16:buckets=0,0,0,30,1,0,")
	require.Regexp(t, `^units=seconds:hist-width=1600:bucket-width=16:buckets=(0,)+1(,0)+$`, c.ask("histogram:namespace=t;type=ttl"))
	require.Regexp(t, `^\{t\}-read:msec(,[\d.]+){18};\{t\}-write:[^;]*;\{t\}-udf:msec(,0\.0+){18}$`, c.ask("latencies:"))
	require.NotContains(t, s.dial("ada").ask("namespace/t"), "objects=", "who may read one set only")

	s.Set(setting.DenyClients, "timeout*write")
	require.Contains(t, c.ask("namespace/t"), "stop_writes=true")
}

func TestSlowCensusIsNotRepeatedAtOnce(t *testing.T) {
	s, c := alone(t)
	c.fill(2)
	const sizes = "histogram:namespace=t;type=object-size"
	require.Equal(t, "units=bytes:[32-64)=2", c.counted(sizes))
	value := s.censusOf(gatetest.Table)
	last, err := value.Fresh(t.Context(), 0)
	require.NoError(t, err)
	fetch := value.Fetch
	value.Fetch = func() (census, error) { last.took = time.Hour; return last, nil }
	_, err = value.Fresh(t.Context(), 0)
	require.NoError(t, err)
	value.Fetch = fetch
	c.fill(5)
	require.Equal(t, "units=bytes:[32-64)=2", c.ask(sizes))
	require.Equal(t, "units=bytes:[32-64)=5", c.counted(sizes))
}

func TestPartitionsAsAFollowerSeesThem(t *testing.T) {
	skip.IfShort(t)
	leader, follower := pair(t)
	for s, want := range map[*server]string{leader: "t:4095:S:3:0:%X", follower: "t:4095:[SA]:3:-?1:%X"} {
		c := s.dial("root")
		s.Await("the leader", func() bool { return strings.Contains(c.ask("namespace/t"), "unavailable_partitions=0;") })
		rows := strings.Split(c.ask("partition-info"), ";")
		require.Len(t, rows, 1+aerospike.Partitions)
		require.Regexp(t, fmt.Sprintf(want, leader.self.NodeID), rows[aerospike.Partitions])
	}
	follower.setPeers()
	require.Contains(t, follower.dial("root").ask("namespace/t"), "unavailable_partitions=4096;")
	require.Equal(t, leader.self.Address, follower.dial("root").ask("services-alumni"))
}

func TestLatenciesAreSharesOfSlowerCommands(t *testing.T) {
	require.Equal(t, "msec,5.0,50.00,10.00,10.00", latencyText([]uint64{5, 4, 0, 1}, 2*time.Second))
}

func TestHistogramsMergeWithoutLoss(t *testing.T) {
	narrow, wide := newLinearHistogram(4, 1), newLinearHistogram(4, 1)
	narrow.add(3, 1)
	wide.add(1, 2)
	wide.add(13, 1)
	narrow.merge(&wide)
	require.Equal(t, "units=u:hist-width=16:bucket-width=4:buckets=3,0,0,1", narrow.text("u"))
}

func TestConfigurationByContext(t *testing.T) {
	s, c := alone(t)
	for command, want := range map[string]string{
		"get-config:context=service":               "^cluster-name=test;",
		"get-config:context=network":               "^service.access-address=10.0.0.1;service.access-port=3000$",
		"config-get":                               "^cluster-name=.*access-port",
		"get-config:context=xdr":                   "^$",
		"get-config:context=nonsense":              "^ERROR:4:",
		"get-config:contxt=service":                "^ERROR:4:",
		"get-config:context=namespace;namespace=u": "^ERROR:20:",
		"truncate-undo:namespace=t;set=s":          "^ERROR:16:",

		"set-config:context=service;proto-fd-max=9":                 "^ERROR:4:",
		"set-config:context=namespace;id=t;set=s;default-ttl=1":     "^ERROR:4:",
		"set-config:context=namespace;id=t;default-ttl=":            "^ERROR:4:",
		"set-config:context=namespace;id=t;default-ttl=-1":          "^ERROR:4:",
		"set-config:context=namespace;id=t;default-ttl=4000d":       "^ERROR:4:",
		"set-config:context=namespace;default-ttl=1":                "^ERROR:20:",
		"set-config:context=namespace;namespace=none;default-ttl=1": "^ERROR:20:",
	} {
		assert.Regexp(t, want, c.ask(command), command)
	}
	const change = "set-config:context=namespace;namespace=t;default-ttl=2h"
	require.Regexp(t, "^ERROR:81:", s.dial("bob").ask(change))
	require.Contains(t, c.ask("namespace/t"), ";default-ttl=0;")
	require.Equal(t, "ok", c.ask(change))
	require.Contains(t, c.ask("namespace/t"), ";default-ttl=7200;")
}

func TestAgentsOfOpenConnections(t *testing.T) {
	s, c := alone(t)
	other := s.dial("root")
	require.Equal(t, "ok", other.ask("user-agent-set:value=eA=="))
	require.Equal(t, "user-agent=eA==:count=1", c.ask("user-agents"))
	require.Regexp(t, "^ERROR:4:", c.ask("user-agent-set:value=a:b"))
	require.NoError(t, other.Close())
	s.Await("the agent to go", func() bool { return c.ask("user-agents") == "" })
}

func TestFiguresOfAnIndex(t *testing.T) {
	s, c := alone(t)
	for i := range 40 {
		c.expect(aerospike.OK, add("s", i, i%4))
	}
	c.expect(aerospike.OK, add("other", 1, 1))
	c.expect(aerospike.OK, about("s", 99).flags(0, aerospike.Info2Write, 0, 0).op(bins.OpWrite, bins.ParticleList, "n", "\x94\x01\x02\x01\x03"))
	for name, want := range map[string]string{
		"default": "entries=40;entries_per_bval=10;entries_per_rec=1;",
		"list":    "entries=3;entries_per_bval=1;entries_per_rec=3;",
		"mapkeys": "entries=0;entries_per_bval=0;entries_per_rec=0;",
	} {
		require.Equal(t, "ok", c.ask(withArgument(createN, "indexname="+name)+";indextype="+name))
		stat := "sindex-stat:namespace=t;indexname=" + name
		s.Await("the index", func() bool {
			s.Host.Poke()
			return strings.Contains(c.ask(stat), "load_pct=100;")
		})
		require.Equal(t, want+"load_pct=100;stat_gc_recs=0", c.counted(stat))
		require.NotContains(t, s.dial("ada").ask(stat), "entries", "who may read one set only")
	}
}

func TestFiguresOfTheDisks(t *testing.T) {
	require.Equal(t, "data_total_bytes=1000;data_used_pct=75;data_avail_pct=25;storage-engine.stop-writes-used-pct=98;storage-engine.stop-writes-avail-pct=2;",
		diskFigures(inventory.Space{Bytes: 1000, Free: 0.259, LowWater: 0.011}))
	full := serve(t, gatetest.Options{DiskFull: true}).dial("root")
	require.Regexp(t, `data_total_bytes=[1-9].*stop-writes-avail-pct=100;`, full.ask("namespace/t"))
}

func TestAllNodesAreInOneRack(t *testing.T) {
	s, c := alone(t)
	require.Equal(t, "ns=t:rack_0="+nodeName(s.self.NodeID), c.ask("racks:"))
	require.Equal(t, unknownNamespace, c.ask("racks:namespace=none"))
}
