package original

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/skip"
)

const filteredOut = 27

// TestAnswersAreThoseOfAerospike replays recorded commands. The committed sample has no declared differences, so
// every answer to it must be equal. For another recording, the test logs the number of differences of each kind.
func TestAnswersAreThoseOfAerospike(t *testing.T) {
	all := load(t, *recording)
	require.NotEmpty(t, all)
	answer := func(c *Command) Answer { return evaluate(t, c, bins.Env{}) }
	if *actual != "" {
		answer = recordedAnswers(t, *actual)
	}
	const shown = 20
	kinds := map[string]int{}
	for i := range all {
		d := difference{&all[i], answer(&all[i].Command)}
		if d.arion.text() == d.text() {
			kinds["equal"]++
			continue
		}
		kind := d.kind()
		if *recording == sample {
			kind = ""
		}
		if kind == "" && kinds["undeclared"] < shown {
			assert.Equal(t, d.text(), d.arion.text(), d.String())
		}
		kinds[cmp.Or(kind, "undeclared")]++
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		t.Logf("%7d %s", kinds[kind], kind)
	}
}

func recordedAnswers(t *testing.T, path string) func(*Command) Answer {
	answers := map[string]Answer{}
	for _, e := range load(t, path) {
		answers[fmt.Sprint(e.Command)] = e.Answer
	}
	return func(c *Command) Answer {
		a, found := answers[fmt.Sprint(*c)]
		require.True(t, found, "the recordings have different commands")
		return a
	}
}

// TestSample reduces a recording to a sample without differences. It prefers the commands whose answers depend on
// the release level.
func TestSample(t *testing.T) {
	if *output == "" || *server != "" {
		t.Skip("records answers; needs -original.output")
	}
	const perGroup = 150
	var chosen []exchange
	groups := map[string]int{}
	for _, e := range load(t, *recording) {
		if evaluate(t, &e.Command, bins.Env{}).text() != e.text() {
			continue
		}
		corrected := evaluate(t, &e.Command, bins.Env{Level13: true}).text() != e.text()
		group := fmt.Sprint(e.Kind, e.Writes(), corrected)
		if groups[group] < perGroup {
			groups[group]++
			e.Record = slices.DeleteFunc(e.Record, func(bin bins.Op) bool { return bin.Name != "keep" && !e.uses(bin) })
			chosen = append(chosen, e)
		}
	}
	save(t, chosen)
}

// A query may use an index of an earlier release level only if its expression has the same values at the latest.
func TestIndexesKnowWhichExpressionsWereCorrected(t *testing.T) {
	skip.IfShort(t)
	corrected := 0
	for n := range uint64(20_000) {
		c := Generate(1, n)
		if c.Filter == nil && c.Op.Code != bins.OpExpRead {
			continue
		}
		expression := c.Filter
		if expression == nil {
			expression = c.Op.Value[1 : len(c.Op.Value)-1] // without the list's header and the flags
		}
		c.Filter, c.Op = nil, bins.Op{Code: bins.OpExpRead, Name: Bin, Value: list(packed(expression), 0)}
		if evaluate(t, &c, bins.Env{}).text() == evaluate(t, &c, bins.Env{Level13: true}).text() {
			continue
		}
		corrected++
		index := bins.Index{Expression: string(expression)}
		index.AdoptRules()
		require.True(t, index.Corrected, "%v", &exchange{Command: c})
	}
	require.NotZero(t, corrected)
}

func TestGeneratorIsRepeatable(t *testing.T) {
	kinds := map[string]bool{}
	for n := range uint64(500) {
		c := Generate(1, n)
		require.Equal(t, c, Generate(1, n))
		_, _, code := bins.Apply(nil, c.Record, bins.Env{})
		require.Equal(t, bins.OK, code)
		kinds[c.Kind] = true
	}
	require.Len(t, kinds, 8)
}

// evaluate computes Arion's answer without a server, with the checks that the front makes first.
func evaluate(t *testing.T, c *Command, env bins.Env) (a Answer) {
	record, _, code := bins.Apply(nil, c.Record, env)
	require.Equal(t, bins.OK, code)
	ops := []bins.Op{c.Op}
	env.Writes = c.Writes()
	a.Code = admit(c, record, env)
	if a.Code == bins.OK {
		next, results, code := bins.Apply(record, ops, env)
		a.Code = code
		if code == bins.OK {
			record = next
		}
		if len(results) > 0 && results[0].Particle != bins.ParticleNone {
			a.Result = Value{results[0].Particle, results[0].Value}
		}
	}
	bins.Each(record, func(name []byte, particle byte, data []byte) {
		if c.Writes() && string(name) == Bin {
			a.Stored = Value{particle, data}
		}
	})
	return a
}

func admit(c *Command, record []byte, env bins.Env) uint8 {
	if bins.CheckOps([]bins.Op{c.Op}) != nil {
		return bins.Parameter
	}
	if c.Filter == nil {
		return bins.OK
	}
	filter, err := bins.NewClientFilter(c.Filter)
	switch {
	case err != nil:
		return bins.Parameter
	case !filter.Match(record, env):
		return filteredOut
	}
	return bins.OK
}
