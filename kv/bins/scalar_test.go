package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAppendingNeedsTheSameTypeOfTextOrBytes(t *testing.T) {
	particles := []byte{ParticleString, ParticleBytes, ParticleJava, ParticleErlang}
	for _, old := range particles {
		for _, added := range particles {
			after, _, code := attempt(t, value{old, []byte("a")}, Op{Code: OpAppend, Name: "b", Particle: added, Value: []byte("z")})
			if old == added {
				require.Equal(t, value{old, []byte("az")}, after)
			} else {
				require.Equal(t, BinType, code, "%d to %d", added, old)
			}
		}
	}
}

func TestBlobsOfALanguageKeepTheirMark(t *testing.T) {
	for particle := byte(ParticleJava); particle <= ParticleErlang; particle++ {
		v := value{particle, []byte{0x0f}}
		requireExamples(t, OpBitsModify, []example{{v, list(7, 0, 8), value{particle, []byte{0xf0}}}})
		requireExamples(t, OpCDTRead, []example{{list(v), list(17, 0), v}})
		require.Equal(t, 1, hits(t, Index{Bin: "b", Type: ParticleBytes}, v, v.data))
		require.Zero(t, hits(t, Index{Bin: "b", Type: ParticleString}, v, v.data))
	}
}

// A read of one small bin must not cost a copy of the whole record.
func TestRecordThatDoesNotChangeIsNotEncodedAgain(t *testing.T) {
	stored := storedRecord(t, map[string]value{"b": listOf(1)})
	for _, op := range []Op{
		{Code: OpRead},
		{Code: OpTouch},
		onB(OpCDTRead, 16),
		writeOf("absent", value{}),
		{Code: OpCDTModify, Name: "absent", Value: pack(list(11))},
		{Code: OpExpWrite, Name: "absent", Value: pack(list(nil, expNilRemoves))},
	} {
		next, _, code := Apply(stored, []Op{op}, Env{})
		require.Equal(t, OK, code)
		require.Same(t, &stored[0], &next[0], "%v", op)
	}
}

// Operations that combine a value with a bin refuse one that they cannot combine, rather than
// deleting or replacing the bin as a write would.
func TestOperandsThatCannotBeCombined(t *testing.T) {
	for _, c := range []struct {
		name    string
		before  any
		code    byte
		operand any
		want    uint8
	}{
		{"adding nothing", 1, OpAdd, nil, Parameter},
		{"adding nothing to no bin", nil, OpAdd, nil, Parameter},
		{"appending nothing", "a", OpAppend, nil, Parameter},
		{"appending a number to a number", 1, OpAppend, 1, BinType},
		{"prepending an unchecked list to no bin", nil, OpPrepend, list(wildcard), Parameter},
	} {
		t.Run(c.name, func(t *testing.T) {
			op := writeOf("b", alone(c.operand))
			op.Code = c.code
			_, _, code := attempt(t, c.before, op)
			require.Equal(t, c.want, code)
		})
	}
}
