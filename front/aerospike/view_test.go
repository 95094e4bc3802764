package aerospike

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

// However shards are cut, the map, jobs and index queries give a partition to the one that stores its records.
func TestEachPartitionBelongsToTheShardOfItsRecords(t *testing.T) {
	random := rand.New(rand.NewPCG(7, 8))
	var all cursors
	for p := range aerospike.Partitions {
		all.set(uint16(p*slotsPerPartition), nil)
	}
	for range 40 {
		from := oneOf(random, 0, random.Uint32N(key.SlotCount), random.Uint32N(aerospike.Partitions)*slotsPerPartition)
		shard := key.Slots{From: from, To: min(from+1+random.Uint32N(oneOf[uint32](random, 40, key.SlotCount)), key.SlotCount)}
		bits := make([]byte, 512)
		var listed []byte
		var slots []uint16
		for p := range uint16(aerospike.Partitions) {
			if stored := appendStored(nil, binary.LittleEndian.AppendUint16(nil, p|0xf000)); shard.Owns(stored) {
				bits[p>>3] |= 0x80 >> (p & 7)
				listed, slots = binary.LittleEndian.AppendUint16(listed, p), append(slots, binary.BigEndian.Uint16(stored))
			}
		}
		require.Equal(t, bits, bitmap([]key.Slots{shard}), shard)
		require.Equal(t, listed, partitionsIn([]key.Slots{shard}), shard)
		require.Equal(t, slots, slices.Collect(all.in(shard)), shard)
	}
}

func TestAddressesAsClientsReadThem(t *testing.T) {
	for address, want := range map[string]string{"db:3000": "db", "db:30000": "db:30000", "[::1]:3000": "[::1]", "[::3000]:3001": "[::3000]:3001"} {
		require.Equal(t, want, withoutPort(address))
	}
}

// One such name would make the map unreadable for the clients of all namespaces.
func TestTablesThatClientsCannotNameAreLeftOut(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{})
	c := s.dial("root")
	for name, shown := range map[string]bool{strings.Repeat("n", 31): true, strings.Repeat("n", 32): false, "a:b": false, "a.b-c": true} {
		s.Change(func(c *arion.TableConfig) { c.Name = name })
		s.Await("the name", func() bool { return s.Inventory.Held(setting.ModelBins)[0].Name == name })
		_, err := s.catalog.Fresh(t.Context(), 0) // the cached list may still have the former name
		require.NoError(t, err)
		require.Equal(t, shown, c.ask("replicas") != "", name)
	}
}

func TestFollowerClaimsCopiesOnly(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Shards: 2, Follows: true})
	c, none, all := s.dial("bob"), encoded(strings.Repeat("\x00", 512)), encoded(strings.Repeat("\xff", 512))
	require.Empty(t, s.dial("eve").ask("replicas"), "which must not take it from the view of others")
	require.Equal(t, "t:0,3,"+none+","+all+","+none, c.ask("replicas"))
	require.Contains(t, c.counted("namespace/t"), ";master_objects=0;prole_objects=0;")
}

func TestClientMayLimitTheColumnsOfTheMap(t *testing.T) {
	v := view{tables: []mapped{{Name: "t", Led: []key.Slots{key.AllSlots}, copies: make([][]key.Slots, 2)}}}
	none, all := encoded(strings.Repeat("\x00", 512)), encoded(strings.Repeat("\xff", 512))
	for limit, columns := range map[string]int{"1": 1, "2": 2, "3": 3, "4": 3, "0": 3, "-1": 3, "many": 3} {
		want := fmt.Sprintf("t:0,%d,%s%s", columns, all, strings.Repeat(","+none, columns-1))
		require.Equal(t, want, replicas(nil, &v, new(parseQuestion("replicas:max="+limit))), limit)
	}
}

// Aerospike's SDK does not connect to a cluster in which one node lists no namespace.
func TestServerWithoutReplicasListsEveryNamespaceInItsMap(t *testing.T) {
	s, c := alone(t)
	var created atomic.Bool
	s.catalog.Fetch = func() ([]*route.Description, error) {
		tables, err := s.Tables()
		if created.Load() {
			u, _ := s.Tables()
			u[0].ID, u[0].Name = gatetest.Table+1, "u"
			tables = append(tables, u...)
		}
		return tables, err
	}
	s.Drain()
	refresh := func() {
		_, err := s.catalog.Fresh(t.Context(), 0)
		require.NoError(t, err)
	}
	refresh()
	none := encoded(strings.Repeat("\x00", 512))
	for command, want := range map[string]string{
		"replicas":        "t:0,3," + none + "," + none + "," + none,
		"replicas:max=1":  "t:0,1," + none,
		"replicas-all":    "t:3," + none + "," + none + "," + none,
		"replicas-master": "t:" + none,
		"rack-ids":        "t:0",
	} {
		require.Equal(t, want, c.ask(command), command)
		require.Empty(t, s.dial("eve").ask(command), command)
	}

	generation := c.ask("partition-generation")
	refresh()
	require.Equal(t, generation, c.ask("partition-generation"), "the list has not changed")
	created.Store(true)
	refresh()
	require.NotEqual(t, generation, c.ask("partition-generation"))
	require.Equal(t, "t:"+none+";u:"+none, c.ask("replicas-master"))
}
