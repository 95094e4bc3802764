package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Metadata is given in the units of the protocol, which differ from function to function.
func TestEdgesOfMetadata(t *testing.T) {
	digest := []byte("sixteen bytes...\x01\x00\x00\x80")
	for _, c := range []struct {
		name       string
		env        Env
		expression any
		want       any
	}{
		{"the last second of a TTL is not never", Env{NowMS: 1999, ExpiresMS: 2000}, list(69), 1},
		{"nor is it at level 12", Env{NowMS: 1999, ExpiresMS: 2000, Level12: true}, list(69), 0},
		{"during the second of the expiry", Env{NowMS: 2999, ExpiresMS: 2000}, list(69), 1},
		{"read by a clock behind the writer's", Env{NowMS: 5, UpdatedMS: 8}, list(67), -3},
		{"the digest is unsigned", Env{Digest: digest}, list(64, 1<<40), 1<<31 + 1},
		{"no set", Env{}, list(70), ""},
		{"integer key", Env{Key: append([]byte{ParticleInteger}, integer(-7).data...)}, list(80, int(typeInteger)), -7},
		{"key of bytes", Env{Key: []byte{ParticleBytes, 9}}, list(80, int(typeBytes)), bytesOf(9)},
		{"the empty key is a key", Env{Key: []byte{ParticleString}}, list(71), true},
		{"size on a device", Env{}, list(65), 0},
		{"size in memory", Env{}, list(73), 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, code := NewFilter(pack(list(exEq, c.expression, c.want)))
			require.Equal(t, OK, code)
			require.True(t, f.Match(nil, c.env))
		})
	}
}

// Expressions read the bins as the earlier operations of their request have left them.
func TestExpressionSeesEarlierOperations(t *testing.T) {
	double := onB(OpExpWrite, list(exMul, binOf(typeInteger, "b"), 2))
	ops := []Op{
		writeOf("b", integer(3)),
		double,
		double,
		{Code: OpExpWrite, Name: "copy", Value: pack(list(binOf(typeInteger, "b")))},
		writeOf("b", value{}),
		onB(OpExpRead, list(82, plain("b"))),
	}
	next, results, code := Apply(nil, ops, Env{})
	require.Equal(t, OK, code)
	require.Equal(t, map[string]value{"copy": integer(12)}, binsOf(t, next))
	require.Equal(t, []Result{{Op: 5, Name: "b", Particle: ParticleInteger, Value: integer(ParticleNone).data}}, results)
}
