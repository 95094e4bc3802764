package aerospike

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

func TestGetDoesNotAllocate(t *testing.T) {
	stored, _, _ := bins.Apply(nil, []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "name", Value: []byte("Ada")}}, bins.Env{})
	rec := kv.Record{Value: (&row.Row{Generation: 1, Bins: stored}).AppendTo(nil)}
	c := command{ops: []bins.Op{{Code: bins.OpRead}}}
	require.Zero(t, testing.AllocsPerRun(100, func() { c.Found(kv.OK, &rec, 0) }))
	m, _, err := aerospike.ParseMessage(c.answer)
	require.NoError(t, err)
	require.Equal(t, aerospike.AppendOp(nil, bins.OpRead, bins.ParticleString, "name", []byte("Ada")), m.Ops)
}
