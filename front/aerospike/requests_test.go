package aerospike

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

// FuzzRows: whatever a batch or a command holds, it is refused or makes valid writes.
func FuzzRows(f *testing.F) {
	row := append([]byte{0, 0, 0, 7}, make([]byte, aerospike.DigestLen)...)
	row = append(row, rowHasInfos|rowHasTTL, 0, aerospike.Info2Write, 0, 0, 0, 0, 9, 0, 1, 0, 1)
	row = aerospike.AppendField(row, aerospike.FieldNamespace, []byte("test"))
	row = aerospike.AppendOp(row, bins.OpWrite, bins.ParticleString, "a", []byte("v"))
	repeated := append(append([]byte{0, 0, 0, 8}, make([]byte, aerospike.DigestLen)...), rowRepeats)
	f.Add(append(row, repeated...))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := rowReader{rest: b}
		for len(r.rest) > 0 {
			c := &command{anyCaller: anyCaller{session: sessionWith(1 << 20)}}
			if !r.next(c) {
				return
			}
			if len(c.answer) == 0 && c.writes() && !c.write.Valid() {
				t.Fatalf("%+v", c.write)
			}
		}
	})
}

func TestRepeatedRow(t *testing.T) {
	first := append([]byte{0, 0, 0, 7}, make([]byte, aerospike.DigestLen)...)
	first = append(first, rowHasInfos, aerospike.Info1Read|aerospike.Info1GetAll, 0, 0, 0, 1, 0, 0)
	first = aerospike.AppendField(first, aerospike.FieldSet, []byte("few"))
	second := append(append([]byte{0, 0, 0, 8}, make([]byte, aerospike.DigestLen)...), rowRepeats)
	r := rowReader{rest: append(first, second...)}
	for index := uint32(7); index <= 8; index++ {
		c := new(command)
		require.True(t, r.next(c))
		require.Equal(t, index, c.index)
		require.Equal(t, "few", string(c.set))
		require.Len(t, c.ops, 1)
		require.Empty(t, c.answer, "it is to be carried out")
	}
	require.False(t, r.next(new(command)))
}

func TestMap(t *testing.T) {
	all := []key.Slots{{From: 0, To: 0x8000}, {From: 0x8000, To: key.SlotCount}}
	v := view{tables: []mapped{
		{Name: "all", Led: all}, {Name: "none"}, {Name: "copy", copies: [][]key.Slots{nil, all}},
	}}
	texts := strings.Split(replicas(nil, &v, &question{}), ";")
	require.Equal(t, "all:0,1,"+strings.Repeat("/", 682)+"8=", texts[0], "as a real server says")
	none := base64.StdEncoding.EncodeToString(make([]byte, 512))
	require.Equal(t, "none:0,1,"+none, texts[1])
	require.Equal(t, "copy:0,3,"+none+","+none+","+strings.Repeat("/", 682)+"8=", texts[2])

	// A shard may begin within the slots of a partition: its records lie in the first.
	b := bitmap([]key.Slots{{From: slotsPerPartition + 1, To: 3*slotsPerPartition + 1}})
	require.EqualValues(t, 0x80>>2|0x80>>3, b[0])

	v = view{peersGeneration: 3, peers: []Peer{{NodeID: -1, Address: "10.0.0.1:34801"}, {NodeID: 10, Address: "10.0.0.2:3000"}}}
	require.Equal(t, "2,3000,[[FFFFFFFFFFFFFFFF,,[10.0.0.1:34801]],[A,,[10.0.0.2]]]", v.peersText(v.peers, nil))
}

func TestDigests(t *testing.T) {
	for digest, partition := range map[string]int{"\x79\xe5": 1401, "\x3b\xd4": 1083, "\xff\x31": 511} {
		require.Equal(t, partition, aerospike.PartitionOf([]byte(digest)))
		require.True(t, slotsOf(partition).Owns(appendStored(nil, []byte(digest))))
	}
}
