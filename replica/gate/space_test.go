package gate_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

func deleting(w kv.Write) *probe {
	return get("root", "a").but(func(p *probe) { p.Op, p.write = load.Remove, w })
}

func wipeAll() kv.Write {
	return &kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll}}
}

func TestValueLimitIsExact(t *testing.T) {
	n := node(t, gatetest.Options{Envs: map[string]string{setting.MaxValueSize: "1KB"}})
	require.NoError(t, put("root", "a", strings.Repeat("v", 1024)).at(t, n).err)
	require.ErrorIs(t, put("root", "a", strings.Repeat("v", 1025)).at(t, n).err, kv.ErrTooLarge)
}

func TestFullDiskTakesDeletes(t *testing.T) {
	n := node(t, gatetest.Options{DiskFull: true})
	require.ErrorIs(t, put("root", "a", "v").at(t, n).err, kv.ErrNoSpace)
	require.NoError(t, deleting(&kv.Remove{Key: stored("a")}).at(t, n).err)
	require.NoError(t, deleting(wipeAll()).at(t, n).err)
}

// The child of a later attempt would inherit the rule, and lose records without a change in its feed.
func TestNoWipeOrTruncationUntilASplitIsOver(t *testing.T) {
	lower := key.Slots{To: gatetest.SplitSlot}
	for name, w := range map[string]kv.Write{"records": wipeAll(), "bins": &kv.Drop{Slots: lower}} {
		t.Run(name, func(t *testing.T) {
			n := node(t, gatetest.Options{Envs: map[string]string{setting.ModelName: name}})
			model := n.Host.Route(gatetest.Table).At(0).Table().Settings.Model
			n.Split()
			p := deleting(w).but(func(p *probe) { p.Model, p.Slots, p.Keyed = model, lower, false }).at(t, n)
			require.ErrorIs(t, p.err, kv.ErrBusy)
			require.Nil(t, n.Host.Route(gatetest.Table).At(0).Drops())
		})
	}
}
