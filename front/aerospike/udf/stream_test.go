package udf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// through feeds numbers to a pipeline, and returns those that come out.
func through(t *testing.T, body string, input ...int) (output []int, err error) {
	s, err := callOf(body).Stream()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	take := func(values []Value, failure error) {
		if err = errors.Join(err, failure); err == nil {
			for _, v := range values {
				output = append(output, int(binary.BigEndian.Uint64(v.Data)))
			}
		}
	}
	for _, n := range input {
		take(s.Feed(&Record{Bins: []Bin{{"n", jsonOf(t, n)}}}))
	}
	take(s.Finish())
	return output, err
}

// The function that folds is not commutative, so order and place of its arguments show.
func TestPipelinesAgainstModel(t *testing.T) {
	fold := func(total int, values []int) []int {
		for _, v := range values {
			total = 3*total + v
		}
		return []int{total}
	}
	random := rand.New(rand.NewPCG(5, 6))
	for range 100 {
		input := random.Perm(random.IntN(6))
		script, want := "local function fold(a, b) return 3 * a + b end return r:map(function(rec) return rec.n end)", slices.Clone(input)
		for range random.IntN(5) {
			switch random.IntN(3) {
			case 0:
				script += ":map(function(v) return v + 1 end)"
				for i := range want {
					want[i]++
				}
			case 1:
				script, want = script+":filter(function(v) return v % 3 > 0 end)", slices.DeleteFunc(want, func(v int) bool { return v%3 == 0 })
			case 2:
				script, want = script+":aggregate(7, fold)", fold(7, want)
			}
		}
		if random.IntN(2) == 0 { // what follows is the client's to run
			script, want = script+":reduce(fold):aggregate(1, error):reduce(error)", fold(0, want)[:min(len(want), 1)]
		}
		got, err := through(t, script, input...)
		require.NoError(t, err, script)
		require.True(t, slices.Equal(want, got), "%s of %v: got %v, want %v", script, input, got, want)
	}
}

func TestFailuresOfAStream(t *testing.T) {
	for body, want := range map[string]string{
		`r:map(print)`:   "must return its stream",
		`error("early")`: "early",
		`return r:aggregate(0, function() return 0 end):map(function() error("late") end)`: "late",
		`return r:map(function(rec) aerospike:update(rec) end)`:                            "can be written",
		`return r:map(function(rec) aerospike:remove(rec) end)`:                            "can be written",
		`return r:map(function() return map{[0.5] = 1} end)`:                               "cannot be stored",
	} {
		_, err := through(t, body, 1)
		require.ErrorContains(t, err, want, body)
	}
}

func TestMemoryOfAStreamIsForAllRecordsTogether(t *testing.T) {
	const body = `local kept, mb = {}, ("x"):rep(1024):rep(1024) return r:map(function() kept[%s] = mb .. "y" end)`
	_, err := through(t, fmt.Sprintf(body, "1"), make([]int, 70)...)
	require.NoError(t, err, "garbage does not count")
	_, err = through(t, fmt.Sprintf(body, "#kept + 1"), make([]int, 70)...)
	require.ErrorContains(t, err, "memory")
}
