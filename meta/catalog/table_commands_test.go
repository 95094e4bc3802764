package catalog

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

// tableModel is the life of tables as the admin protocol of Pegasus defines it. The table with id i
// is at index i-1, and StatusInvalid stands for one that was purged.
type tableModel []modelTable

type modelTable struct {
	name   string
	status Status
	left   int64
}

func (t *modelTable) busy() bool { return t.status == StatusCreating || t.status == StatusRecalling }

func (m tableModel) named(name string) *modelTable {
	for i, t := range m {
		if t.name == name && t.status != StatusDropped {
			return &m[i]
		}
	}
	return nil
}

func (m *tableModel) create(name string) fault.Code {
	switch t := m.named(name); {
	case t == nil:
		*m = append(*m, modelTable{name: name, status: StatusCreating})
	case t.status == StatusAvailable:
		return fault.TableExists
	case t.status == StatusRecalling:
		return fault.TableCreating
	}
	return fault.OK
}

// change replaces an available table, which is what drop and rename do.
func (m tableModel) change(name string, to modelTable) fault.Code {
	switch t := m.named(name); {
	case t == nil:
		return fault.NoTable
	case t.busy():
		return fault.TableCreating
	case to.status == StatusAvailable && m.named(to.name) != nil:
		return fault.Invalid
	default:
		*t = to
		return fault.OK
	}
}

func (m tableModel) recall(t *modelTable, name string) fault.Code {
	switch {
	case t.status == StatusInvalid:
		return fault.NoTable
	case t.status == StatusAvailable:
		return fault.TableExists
	case t.status == StatusRecalling && t.name == name: // the same request again
	case t.busy():
		return fault.TableCreating
	case m.named(name) != nil:
		return fault.Invalid
	}
	t.name, t.status = name, StatusRecalling
	return fault.OK
}

func (t *modelTable) becomes(to modelTable, allowed bool) fault.Code {
	if !allowed {
		return fault.WrongState
	}
	*t = to
	return fault.OK
}

// step draws a command, applies it to the model, and returns it with the code that it must get.
func (m *tableModel) step(r *rand.Rand) (Command, fault.Code) {
	id := int32(max(1, len(*m)-r.IntN(5)))
	t, name, other, sec := &(*m)[id-1], fmt.Sprint(r.IntN(4)), fmt.Sprint(r.IntN(4)), 1+r.Int64N(200)
	switch r.IntN(8) {
	case 0:
		return tableOn(name, []int64{1}), m.create(name)
	case 1:
		return &DropTable{Name: name, ReserveSec: sec}, m.change(name, modelTable{name, StatusDropped, sec})
	case 2:
		return &RenameTable{name, other}, m.change(name, modelTable{other, StatusAvailable, 0})
	case 3:
		return &RecallTable{id, name}, m.recall(t, name)
	case 4:
		return &AbandonTable{id}, t.becomes(modelTable{}, t.status == StatusCreating)
	case 5:
		if t.status == StatusDropped {
			t.left -= min(sec, 120)
			t.becomes(modelTable{}, t.left <= 0)
		}
		return &PurgeTables{NowUnixSec: r.Int64N(1 << 40), Passed: []Passed{{id, sec}}}, fault.OK
	}
	return &TableReady{id}, t.becomes(modelTable{t.name, StatusAvailable, 0}, t.busy())
}

func TestTablesAgainstAModel(t *testing.T) {
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 0))
		s, m := after(t, withNodes(t, 1), tableOn("0", []int64{1})), tableModel{{"0", StatusCreating, 0}}
		for step := range 200 {
			c, want := m.step(r)
			var result Result
			s, result = s.Apply(s.Index+1, c)
			require.Equal(t, want, result.Code, "seed %d, step %d: %#v", seed, step, c)
			got := make(tableModel, len(s.Tables())+len(s.Purged()))
			for _, table := range s.Tables() {
				got[table.ID-1] = modelTable{table.Name, table.Status, table.LeftSec}
			}
			require.Equal(t, m, got, "seed %d, step %d: %#v", seed, step, c)
		}
	}
}

func TestEveryWayToNameATableChecksTheName(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("a", []int64{1}), tableOn("b", []int64{1}), &TableReady{1}, &TableReady{2}, &DropTable{Name: "b"})
	ways := func(name string) []Command {
		return []Command{tableOn(name, []int64{1}), &RenameTable{"a", name}, &RecallTable{2, name}}
	}
	for _, c := range ways(strings.Repeat("x", 255)) {
		after(t, s, c)
	}
	for _, c := range append(ways(strings.Repeat("x", 256)), ways("a\x1b[2J")...) {
		refused(t, s, c, fault.Invalid)
	}
}

// What was true when the leader planned may not be when the command commits.
func TestPlacementIsCheckedWhenItIsApplied(t *testing.T) {
	s := after(t, withNodes(t, 5), &SetNodeState{3, NodeDraining}, &SetNodeState{4, NodeRelieved}, &ForgetNode{5})
	for _, second := range []int64{1, 3, 4, 5} {
		refused(t, s, tableOn("t", []int64{1, 2}, []int64{1, second}), fault.WrongState)
	}
	refused(t, s, tableOn("t", []int64{1, 2}, []int64{1}), fault.Invalid)
}

func TestExistingTableMustHaveAllOptionsOfTheRequest(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("t", []int64{1}), &TableReady{1})
	again := tableOn("t", []int64{1})
	again.SuccessIfExist = true
	require.Same(t, s.Table(1), after(t, s, again).TableNamed("t"))
	again.Envs = map[string]string{"default_ttl": "1"}
	refused(t, s, again, fault.Invalid)
}

func TestDroppedTablesCountTowardsTheLimit(t *testing.T) {
	d := withNodes(t, 1).Draft()
	for ; len(d.Tables) < MaxTables-1; d.Settings.NextTableID++ {
		d.Tables[d.Settings.NextTableID] = &Table{ID: d.Settings.NextTableID, Status: StatusDropped, LeftSec: 1}
	}
	s, more := after(t, d.State(), tableOn("last", []int64{1})), tableOn("more", []int64{1})
	require.Equal(t, fault.LimitExceeded, more.Check(s).Code)
	after(t, s, &PurgeTables{Passed: []Passed{{1, 1}}}, more)
}

func TestFirstSlots(t *testing.T) {
	c := &CreateTable{PartitionCount: 16, Placement: make([][]int64, 3), FirstSlots: []uint32{0, 0x3000, 0xf000}}
	require.True(t, c.wholePartitions())
	for _, c.FirstSlots = range [][]uint32{nil, {0, 0x3000}, {0x1000, 0x3000, 0xf000}, {0, 0x3000, 0x3000}, {0, 0x3100, 0xf000}, {0, 0x3000, 0x10000}} {
		require.False(t, c.wholePartitions(), "%x", c.FirstSlots)
	}
}
