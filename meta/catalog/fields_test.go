package catalog

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/skip"
)

// Commands and snapshots are encoded by hand. These tests find the fields by reflection, so that a new one cannot be
// forgotten on one side.

// fill gives each exported field within v a value made of the next number. It is false if it meets something that has
// rules of its own.
func fill(v reflect.Value, next func() int64) bool {
	switch t := v.Type(); {
	case v.CanInt():
		v.SetInt(next())
	case v.CanUint():
		v.SetUint(uint64(next()))
	case t.Kind() == reflect.Bool:
		v.SetBool(next() != 0)
	case t.Kind() == reflect.String:
		v.SetString(fmt.Sprint("t", next()))
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 2, 2))
		return fill(v.Index(0), next) && fill(v.Index(1), next)
	case t.Kind() == reflect.Array && t.Len() == 2:
		return fill(v.Index(0), next) && fill(v.Index(1), next)
	case t.Kind() == reflect.Map:
		k, e := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		filled := fill(k, next) && fill(e, next)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(k, e)
		return filled
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if !t.Field(i).IsExported() || !fill(v.Field(i), next) {
				return false
			}
		}
	default:
		return false
	}
	return true
}

// counting gives numbers that all enumerations have, and neighbours different ones.
func counting() func() int64 {
	n := int64(0)
	return func() int64 { n = n%3 + 1; return n }
}

func filledCommands(next func() int64) (all []Command) {
	for k := range math.MaxUint8 {
		if c := newCommand(kind(k)); c != nil && fill(reflect.ValueOf(c).Elem(), next) {
			all = append(all, c)
		}
	}
	return all
}

func TestEveryFieldOfACommandIsInTheLog(t *testing.T) {
	all := filledCommands(counting())
	require.Greater(t, len(all), 40)
	for _, c := range all {
		if r, ok := c.(*RegisterNode); ok { // what the metas note of a node begins anew
			r.Node.AwaySinceUnixSec, r.Node.Missing, r.Node.Taken = 0, false, Position{}
		}
		b := Encode(c)
		got, err := Decode(b)
		require.NoError(t, err, "%T", c)
		require.Equal(t, c, got)
		for n := range len(b) {
			_, err := Decode(b[:n])
			require.ErrorIs(t, err, ErrMalformed, "%T cut at %d", c, n)
		}
	}
}

func TestEveryFieldIsInTheSnapshot(t *testing.T) {
	s, table, node := New(), new(Table), new(Node)
	for _, part := range []any{table, node, &s.Settings, &s.metas, &s.purged, &s.history, &s.plans, &s.base} {
		require.True(t, fill(reflect.ValueOf(part).Elem(), counting()), "%T", part)
	}
	table.Status, table.PartitionCount = StatusDropped, 2 // Restore checks that a table makes sense
	for i := range int32(2) {
		p := &table.Shards[i]
		p.Slots, p.Parent, p.Child = key.PartitionSlots(i, 2), i, 1-i
	}
	s.nodes[node.ID] = node
	s.load(map[int32]*Table{table.ID: table})
	got, err := Restore(s.Snapshot())
	require.NoError(t, err)
	require.Equal(t, s, got)
}

// A command that panics stops all meta servers at once, and one that leaves a state without a readable snapshot stops
// them at their next start.
func TestNoCommandBreaksTheCatalog(t *testing.T) {
	skip.IfShort(t)
	numbers := []int64{0, 0, 0, 1, 1, 1, 1, 2, 2, 3, 4, -1, math.MaxInt32}
	r := rand.New(rand.NewPCG(1, 1))
	taken := map[kind]bool{}
	for range 20 {
		s := inTheMiddleOfASplit(t)
		for range 20 {
			for _, c := range filledCommands(func() int64 { return numbers[r.IntN(len(numbers))] }) {
				decoded, err := Decode(Encode(c))
				if err != nil {
					continue
				}
				var result Result
				if s, result = s.Apply(s.Index+1, decoded); result.Code == fault.OK {
					taken[kindOf(c)] = true
				}
			}
			checkInvariants(t, s)
			_, err := Restore(s.Snapshot())
			require.NoError(t, err)
		}
	}
	require.Greater(t, len(taken), 25, "most kinds must get past their checks")
}

func inTheMiddleOfASplit(t *testing.T) *State {
	var commands []Command
	for id := int64(1); id <= 4; id++ {
		commands = append(commands, &RegisterNode{Node: Node{ID: id, RPCAddress: fmt.Sprint("node", id)}})
	}
	for id := int32(1); id <= 2; id++ {
		commands = append(commands, &CreateTable{
			Name: fmt.Sprint("t", id), Number: numberBit | int64(id)*MaxShards, PartitionCount: 8, ReplicaCount: 2, Placement: [][]int64{{1, 2}, {2, 3}},
		}, &TableReady{TableID: id})
	}
	s := New()
	for _, c := range append(commands, &SplitShard{TableID: 1}, &CutShard{TableID: 1}) {
		var r Result
		s, r = s.Apply(s.Index+1, c)
		require.Equal(t, fault.OK, r.Code, r.Hint)
	}
	return s
}

// A split cannot be undone once it has cut, so the number for its child must be free from the start.
func TestPendingSplitsCountTowardsTheLimitOfShards(t *testing.T) {
	for shards, want := range map[int]bool{MaxShards - 2: true, MaxShards - 1: false} {
		s := inTheMiddleOfASplit(t)
		table := s.Table(1)
		table.Shards = append(table.Shards, make([]Shard, shards-len(table.Shards))...)
		_, r := s.Apply(s.Index+1, &SplitShard{TableID: 1, Shard: 1})
		require.Equal(t, want, r.Code == fault.OK, r.Hint)
	}
}
