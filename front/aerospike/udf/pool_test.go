package udf

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPooledCallsEqualLoneOnes(t *testing.T) {
	var pool Pool
	defer pool.Close()
	const probe = `assert(not (seen or list.seen or getmetatable(list()).seen or require("lib").seen))
		seen, list.seen, getmetatable(list()).seen, require("lib").seen = 1, 1, 1, 1
		r.n = r.n + require("lib").answer aerospike:update(r) return r.l`
	for _, body := range []string{
		`return 1`,
		`table.concat, string.pack, map, aerospike = nil`,
		`error("no")`,
		`end error("on load") function g()`,
		`end runs = (runs or 0) + 1 function f() return runs`,
		`return (`,
		`return ("x"):rep(1e8)`,
	} {
		for _, body := range []string{body, body, probe} { // the module is replaced in between
			c := callOf(body)
			want, wantErr := c.Apply(sample(t))
			c.Pool = &pool
			got, err := c.Apply(sample(t))
			require.Equal(t, wantErr, err, body)
			require.Equal(t, want, got, body)
			require.Len(t, pool.idle, 1, "the library must fit into a reusable state")
		}
	}
}

func TestPooledCallsGetTheirOwnRandomNumbers(t *testing.T) {
	c := callOf("return math.random(0)")
	c.Pool = new(Pool)
	defer c.Pool.Close()
	first, err := c.Apply(&Record{})
	require.NoError(t, err)
	second, err := c.Apply(&Record{})
	require.NoError(t, err)
	require.NotEqual(t, first.Result, second.Result)
}

func BenchmarkApplyInPool(b *testing.B) {
	c, r := callOf("r.n = r.n + 1 aerospike:update(r)"), sample(b)
	c.Pool = new(Pool)
	defer c.Pool.Close()
	for b.Loop() {
		_, err := c.Apply(r)
		require.NoError(b, err)
	}
}
