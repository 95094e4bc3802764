package eval

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
)

// copiedKey is a Base for a hash key in memory.
type copiedKey struct{ *object.Copy }

func (copiedKey) Fieldless() bool     { return false }
func (copiedKey) EagerLimit(bool) int { return 0 }

func TestOnlyWalksOverAllFieldsPayForTheFirstValue(t *testing.T) {
	const size = 100 << 10
	paysForValue := func(op []byte, level int32) bool {
		base := copiedKey{new(object.Copy)}
		base.Add([]byte("a"), object.Record{Value: make([]byte, size)})
		env := Moment{NowMS: 1}.Env([]byte("h"), size, RulesOf(new(kv.KeyStep), level))
		_, work, err := object.Run(nil, NewBuffer(base, 1), op, env)
		require.NoError(t, err)
		return work > size
	}
	level := release.WholeEdits.Level()
	for _, op := range [][]byte{
		object.AppendOp(nil, object.TypeOf, 0, 0),
		object.AppendOp(nil, object.SetFields, 0, 0, []byte("b"), nil),
		object.AppendOp(nil, object.AddInteger, 0, 1, []byte("b")),
	} {
		require.True(t, paysForValue(op, level-1))
		require.False(t, paysForValue(op, level))
	}
	require.True(t, paysForValue(object.AppendOp(nil, object.AllFields, 0, 0), level))
}
