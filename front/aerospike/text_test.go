package aerospike

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/front/aerospike/ael"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// asText encodes the expression [128, text].
func asText(text string) string {
	return string(binary.BigEndian.AppendUint32([]byte("\x92\xcc\x80\xc6"), uint32(len(text)))) + text
}

func (m request) matching(text string) request { return m.with(aerospike.FieldFilter, asText(text)) }

// computing adds an operation that evaluates a text, under the name n.
func (m request) computing(code byte, text string) request {
	return m.op(code, bins.ParticleBytes, "n", "\x92"+asText(text)+"\x00")
}

func TestTextFiltersAndOperations(t *testing.T) {
	_, c := alone(t)
	c.fill(6)
	c.expect(aerospike.OK, get("s", 3).matching("$.n == 3"))
	c.expect(row.FilteredOut, get("s", 3).matching("$.n == 4"))
	c.expect(row.FilteredOut, remove("s", 3).matching("$.n == 4"))
	c.expect(aerospike.Parameter, get("s", 3).matching("$.n + 1"))
	c.expect(aerospike.Parameter, get("s", 3).matching(""))
	rows := batch(get("s", 1), get("s", 2), get("s", 1).matching("true"), get("s", 1).matching("$.n >"))
	require.Equal(t, []uint8{row.FilteredOut, 0, 0, aerospike.Parameter, 0},
		results(c.stream(rows.matching("$.n > 1"))))
	require.Equal(t, []uint8{aerospike.Parameter}, results(c.stream(rows.matching("$.n >"))))
	require.ElementsMatch(t, []int{4, 5}, c.numbers(scan("s").matching("$.n > 3")))
	require.ElementsMatch(t, []int{40, 50},
		c.numbers(scan("s").matching("$.n > 3").computing(bins.OpExpRead, "$.n * 10")))

	c.expect(aerospike.OK, add("s", 3, 1).computing(bins.OpExpWrite, "$.n * 10").adding(2))
	require.Equal(t, 42, number(c.call(get("s", 3))))

	c.expect(aerospike.OK, add("s", 0, 0).op(bins.OpWrite, bins.ParticleList, "l", "\x93\x01\x02\x03"))
	selection := "\x94\xcc\xfe\x92\x04" + asText("@ > 1") + "\x04" + asText("@ * 2")
	c.expect(aerospike.OK, add("s", 0, 0).op(bins.OpCDTModify, bins.ParticleBytes, "l", selection))
	require.Equal(t, "\x93\x01\x04\x06", binsOf(c.call(get("s", 0)))["l"])
}

func TestLogAndJobsHoldNoText(t *testing.T) {
	s, c := alone(t)
	c.fill(4)
	detached, _ := s.detached()
	write := about("s", 1).flags(0, aerospike.Info2Write, 0, 0).computing(bins.OpExpWrite, "7").matching("$.n < 2")
	logged := detached.parsed(write)[0].write
	require.Equal(t, get("s", 1).below(2).Fields.Get(aerospike.FieldFilter), logged.Filter)
	op, _, _ := kv.CutOp(logged.Ops)
	require.Equal(t, "\x92\x07\x00", string(op.Value))

	job := inSet("s").with(aerospike.FieldQueryID, u64(1)).flags(0, aerospike.Info2Write, 0, 0)
	c.expect(aerospike.OK, job.computing(bins.OpExpWrite, "$.n + 100").matching("$.n >= 2"))
	s.Await("the job", func() bool { return len(c.numbers(scan("s").matching("$.n >= 100"))) == 2 })
	require.ElementsMatch(t, []int{0, 1, 102, 103}, c.numbers(scan("s")))
}

func TestMistakesInTextHaveAPosition(t *testing.T) {
	_, c := alone(t)
	want := aerospike.Details{
		Message: `line 1, column 7: expected an operand, found ")"`, Text: &aerospike.TextSpan{Offset: 6, Length: 1},
	}
	const text = "$.n > )"
	for _, m := range []request{
		get("s", 0).matching(text), scan("s").matching(text), batch(get("s", 0)).matching(text),
		scan("s").where(0, text), inSet("s").where(textExplain, text), add("s", 0, 1).computing(bins.OpExpWrite, text),
	} {
		m.RaiseDetailLevel(aerospike.DetailTrace)
		answer := c.call(m)
		require.Equal(t, aerospike.Parameter, answer.Result)
		require.Equal(t, want.Encode(aerospike.DetailTrace), answer.Fields.Get(aerospike.FieldErrorDetails))
	}
}

func TestAnnouncedBuildHasTextExpressions(t *testing.T) {
	_, c := alone(t)
	require.Equal(t, "8.2.0.0", c.ask("build"))
	require.Equal(t, "arion build 8.2.0.0", c.ask("version"))
}

// The server's cleanup checks that the memory is given back.
func TestCompilationIsChargedToTheBudget(t *testing.T) {
	s, c := alone(t)
	terms := func(n int) request { return get("s", 0).matching("true" + strings.Repeat(" or true", n)) }
	tooLarge := terms(20_000)
	tooLarge.RaiseDetailLevel(aerospike.DetailTrace)
	answer := c.call(tooLarge)
	require.Equal(t, aerospike.Parameter, answer.Result, "no retry can succeed")
	require.Contains(t, string(answer.Fields.Get(aerospike.FieldErrorDetails)), "raise node.memory")

	heldByOthers := s.o.MaxBytes - 1<<20
	s.budget.Add(heldByOthers)
	c.expect(aerospike.Overload, terms(2000))
	s.budget.Add(-heldByOthers)
	c.expect(aerospike.NotFound, terms(2000))
}

func TestIndexOnText(t *testing.T) {
	s, c := alone(t)
	c.fill(5)
	create := func(text string) string {
		return c.ask("sindex-create:namespace=t;set=s;indexname=twice;type=numeric;exp=" + encoded(asText(text)))
	}
	require.Contains(t, create("$.n * "), "column 7")
	require.Equal(t, "ok", create("$.n * 2"))
	require.Equal(t, "ok", create("$.n*2 /* the same */"))
	require.Contains(t, create("$.n * 3"), "ERROR:200:")
	require.Contains(t, c.ask("sindex-list"), ":exp="+encoded(asText("$.n * 2"))+":")
	s.awaitIndexes()
	byExpression := scan("s").with(aerospike.FieldIndexRange, "\x01\x00"+rangeOfN(4, 6)[3:])
	require.ElementsMatch(t, []int{2, 3}, c.numbers(byExpression.with(aerospike.FieldIndexExpression, asText("$.n*2"))))
	require.Equal(t, "twice", c.plannedIndex("$.n * 2 > 4"))

	older := s.Inventory.Indexes(gatetest.Table)[0]
	older.Revised = false
	s.Set(setting.IndexesName, setting.IndexesText([]setting.Index{older}))
	s.awaitIndexes()
	require.Empty(t, c.plannedIndex("$.n * 2 > 4"), "an index under older rules may lack records")
}

func TestTextCacheIsBoundedAndKeepsWhatIsUsed(t *testing.T) {
	var cache textCache
	used, filler := []byte("used"), strings.Repeat(" ", 100<<10)
	cache.put(textKey{string(used), ael.Filter, release.Latest}, compiledText{})
	for i := range 3 * textCacheBytes / len(filler) {
		cache.put(textKey{fmt.Sprint(i, filler), ael.Filter, release.Latest}, compiledText{})
		_, ok := cache.get(used, ael.Filter, release.Latest)
		require.True(t, ok)
		require.LessOrEqual(t, (len(cache.young)+len(cache.old)-2)*len(filler), textCacheBytes)
	}
	_, ok := cache.get(used, ael.Value, release.Latest)
	require.False(t, ok)
}

// BenchmarkFilteredGet measures the server's work for a get, without the network.
func BenchmarkFilteredGet(b *testing.B) {
	node := gatetest.Start(b, gatetest.Options{Envs: map[string]string{setting.ModelName: "bins"}})
	s := offline()
	s.front.o.Gate, s.front.o.Inventory = node.Gate, node.Inventory
	s.who = auth.Server
	s.front.commands.New = func() any {
		c := new(command)
		c.pass.Bind(node.Gate, c)
		return c
	}
	s.run(s.parsed(add("s", 1, 40)), time.Now(), gatetest.Patience)
	const text = "$.n > 30 and $.n < 65"
	program, err := ael.Compile(text, ael.Filter)
	require.NoError(b, err)
	for _, filter := range [][2]string{{"expression", string(program.Expression)}, {"text", asText(text)}} {
		body := new(get("s", 1).with(aerospike.FieldFilter, filter[1])).Frame()[aerospike.FrameHeaderLen:]
		b.Run(filter[0], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				s.out = s.out[:0]
				_ = s.message(body) // the answer is checked below
			}
			answer, _, err := aerospike.ParseMessage(s.out[aerospike.FrameHeaderLen:])
			require.NoError(b, err)
			require.Equal(b, 40, number(answer))
		})
	}
}
