package aerospike

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func (m request) withString(text string) request {
	return m.op(bins.OpWrite, bins.ParticleString, "s", text)
}

// costly exhausts its budget on a string of 900 KB, and is true for the string "x".
var costly = strings.Repeat("$.s.contains(needle: 'y') or ", 10) + "$.s == 'x'"

// costlyNumber is the bin n of a record that matches costly.
var costlyNumber = "when(" + costly + " => $.n, default => -1)"

// withLargeRecord stores the records 0 and 2, which match costly, and the record 1, for which it is undecided.
func withLargeRecord(t *testing.T) (*server, *client) {
	s := serve(t, gatetest.Options{})
	c := s.dial("root")
	for i, text := range []string{"x", strings.Repeat("a", 900_000), "x"} {
		c.expect(aerospike.OK, add("s", i, i).withString(text))
	}
	return s, c
}

func TestReadWithUndecidedFilterFailsAndNamesTheRecord(t *testing.T) {
	t.Parallel()
	s, c := withLargeRecord(t)
	s.register()
	require.Equal(t, "ok", c.ask("sindex-create:namespace=t;set=s;indexname=n;bin=n;type=numeric"))
	s.awaitIndexes()
	for name, m := range map[string]request{
		"get":         get("s", 1),
		"scan":        scan("s"),
		"query":       scan("s").with(aerospike.FieldIndexRange, rangeOfN(0, 2)),
		"aggregation": scan("s").naming("sum"),
	} {
		m = m.matching(costly)
		m.RaiseDetailLevel(aerospike.DetailTrace)
		answer := c.call(m)
		require.Equal(t, aerospike.Parameter, answer.Result, name)
		details := string(answer.Fields.Get(aerospike.FieldErrorDetails))
		require.Contains(t, details, fmt.Sprintf(`set "s", digest %x`, digestOf("s", 1)), name)
	}
	rows := batch(get("s", 0), get("s", 1), get("s", 2)).matching(costly)
	require.Equal(t, []uint8{0, aerospike.Parameter, 0, 0}, results(c.stream(rows)))
	require.ElementsMatch(t, []int{0, 2}, c.numbers(scan("s").matching("$.n != 1 and ("+costly+")")))
	require.ElementsMatch(t, []int{0, 2}, c.numbers(scan("s").matching("$.n != 1 or $.absent == 1")), "merely unknown")
}

func TestScanFailsIfAnOperationExceedsTheLimitOnWork(t *testing.T) {
	t.Parallel()
	s, c := withLargeRecord(t)
	require.Equal(t, "ok", c.ask("sindex-create:namespace=t;set=s;indexname=n;bin=n;type=numeric"))
	s.awaitIndexes()
	for _, m := range []request{scan("s"), scan("s").with(aerospike.FieldIndexRange, rangeOfN(0, 2))} {
		m = m.computing(bins.OpExpRead, costlyNumber)
		m.RaiseDetailLevel(aerospike.DetailTrace)
		answer := c.call(m)
		require.Equal(t, aerospike.Parameter, answer.Result)
		details := string(answer.Fields.Get(aerospike.FieldErrorDetails))
		require.Contains(t, details, fmt.Sprintf(`set "s", digest %x`, digestOf("s", 1)))
	}
	c.expect(bins.NotApplicable, about("s", 1).flags(aerospike.Info1Read, 0, 0, 0).computing(bins.OpExpRead, costlyNumber))
	others := scan("s").matching("$.n != 1")
	require.ElementsMatch(t, []int{0, 2}, c.numbers(others.computing(bins.OpExpRead, costlyNumber)))
	require.ElementsMatch(t, []int{2, 1}, c.numbers(scan("s").computing(bins.OpExpRead, "2 / $.n")), "merely unknown")
}

func TestIndexOfLevel13WithARejectedPattern(t *testing.T) {
	s, c := alone(t)
	const text = `$.s.regexReplace(pattern: /[a[b]/, replace: '').strlen()`
	definition := func(name, text string) string {
		return "sindex-create:namespace=t;set=s;type=numeric;indexname=" + name + ";exp=" + encoded(asText(text))
	}
	require.Regexp(t, "^ERROR:4:.*nested sets", c.ask(definition("old", text)))

	creator, _ := s.detached()
	old, err := creator.compileIndex(new(parseQuestion(definition("old", text))))
	require.NoError(t, err)
	old.Corrected = false
	s.Set(setting.IndexesName, setting.IndexesText([]setting.Index{old}))
	c.expect(aerospike.OK, add("s", 0, 7).withString("[xy"))
	s.awaitIndexes()
	require.Equal(t, "ok", c.ask(definition("old", text)))
	require.Equal(t, []setting.Index{old}, s.Inventory.Indexes(gatetest.Table))
	require.Regexp(t, "^ERROR:4:.*nested sets", c.ask(definition("new", text)))
	byExpression := scan("s").with(aerospike.FieldIndexRange, "\x01\x00"+rangeOfN(2, 2)[3:])
	require.Equal(t, []int{7}, c.numbers(byExpression.with(aerospike.FieldIndexExpression, asText(text))))
}

func TestPlannerSkipsOnlyIndexesThatNewRulesAffect(t *testing.T) {
	s, c := alone(t)
	const letters, length = `$.s.regexReplace(pattern: /\W/g, replace: '').strlen()`, "$.s.lower().strlen()"
	for name, text := range map[string]string{"letters": letters, "length": length} {
		definition := "sindex-create:namespace=t;set=s;type=numeric;indexname=" + name + ";exp=" + encoded(asText(text))
		require.Equal(t, "ok", c.ask(definition))
	}
	s.awaitIndexes()
	require.Equal(t, "letters", c.plannedIndex(letters+" == 4"))

	var older []setting.Index
	for _, x := range s.Inventory.Indexes(gatetest.Table) {
		x.Corrected = false
		older = append(older, x)
	}
	s.Set(setting.IndexesName, setting.IndexesText(older))
	s.awaitIndexes()
	require.Empty(t, c.plannedIndex(letters+" == 4"))
	require.Equal(t, "length", c.plannedIndex(length+" == 4"))
}

// Clients treat every code in a message with Info3Last as an error.
func TestEmptyResultForUnwrittenSetIsNotMarkedAsLast(t *testing.T) {
	s, c := alone(t)
	s.register()
	job := inSet("unwritten").with(aerospike.FieldIndexRange, rangeOfN(0, 1)).adding(1).asJob(1)
	s.Await("the first census", func() bool { return c.call(job).Result == aerospike.NotFound })
	aggregation := scan("unwritten").with(aerospike.FieldIndexRange, rangeOfN(0, 1)).naming("sum")
	for _, m := range []request{job, aggregation} {
		answer := c.call(m)
		require.Equal(t, aerospike.NotFound, answer.Result)
		require.Zero(t, answer.Info3&aerospike.Info3Last)
	}
}

func TestInvalidGeoJSONConstantIsRejected(t *testing.T) {
	s, c := alone(t)
	const point = `{"type":"Point","coordinates":[1,2]}`
	c.expect(aerospike.OK, add("s", 0, 0).op(bins.OpWrite, bins.ParticleGeo, "g", "\x00\x00\x00"+point))
	for region, want := range map[string]uint8{
		`{"type":"AeroCircle","coordinates":[[1,2],100]}`:               aerospike.OK,
		`{"type":"Polygone","coordinates":[[[0,0],[5,0],[5,5],[0,0]]]}`: aerospike.Parameter,
		`{"type":"AeroCircle","coordinates":[[1,2]]}`:                   aerospike.Parameter,
		`{"type":"AeroCircle","coordinates":[[1,95],100]}`:              aerospike.Parameter,
	} {
		within := "\x93\x08\x93\x51\x08\xa1g" + string(bins.Pack(bins.ParticleGeo, []byte("\x00\x00\x00"+region)))
		selection := "\x93\xcc\xfe\x92\x04" + within + "\x01"
		for _, m := range []request{
			get("s", 0).with(aerospike.FieldFilter, within),
			scan("s").with(aerospike.FieldFilter, within),
			batch(get("s", 0)).with(aerospike.FieldFilter, within),
			add("s", 0, 0).with(aerospike.FieldFilter, within),
			about("s", 0).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpExpRead, bins.ParticleBytes, "x", "\x92"+within+"\x00"),
			about("s", 0).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpCDTRead, bins.ParticleBytes, "l", selection),
		} {
			s.dial("root").expect(want, m, region) // a new connection, since further replies may follow
		}
		_, code := bins.NewFilter([]byte(within))
		require.Equal(t, bins.OK, code, "log entries and stored filters stay valid")
	}
}

func processorTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkScanWithPattern compares the processor time of scans with a text pattern and with regex_compare. No
// record matches, so the time is that of reading and filtering.
func BenchmarkScanWithPattern(b *testing.B) {
	const records = 5000
	node := gatetest.Start(b, gatetest.Options{Envs: map[string]string{setting.ModelName: "bins"}})
	s := offline()
	s.front.o.Gate, s.front.o.Inventory = node.Gate, node.Inventory
	s.front.o.Router = node.Router
	s.who = auth.Server
	s.front.commands.New = func() any {
		c := new(command)
		c.pass.Bind(node.Gate, c)
		return c
	}
	var writes []request
	for i := range records {
		writes = append(writes, add("s", i, i).withString(fmt.Sprintf("customer.%d@mail.example.com", i)))
	}
	for i := 0; i < records; i += 100 {
		s.run(s.parsed(writes[i:i+100]...), time.Now(), gatetest.Patience)
	}
	for name, pattern := range map[string]string{
		"suffix": `example\.org$`, "address": `^[a-z0-9._%+-]{1,64}@[a-z0-9.-]{1,255}\.org$`, "class": `[0-9]+@[a-z]+\.org`,
	} {
		regexCompare := fmt.Sprintf("\x94\x07\x01\xd9%c%s\x93\x51\x03\xa1s", len(pattern), pattern)
		text := asText("$.s =~ /" + pattern + "/")
		for kind, filter := range map[string]string{"text": text, "regex_compare": regexCompare} {
			body := new(scan("s").with(aerospike.FieldFilter, filter)).Frame()[aerospike.FrameHeaderLen:]
			b.Run(name+"/"+kind, func(b *testing.B) {
				began := processorTime(b)
				for b.Loop() {
					s.out = s.out[:0]
					_ = s.message(body) // the answer is checked below
				}
				b.ReportMetric(float64(processorTime(b)-began)/float64(b.N*records), "cpu-ns/record")
				found, err := recordsIn(s.out)
				require.NoError(b, err)
				require.Empty(b, found)
			})
		}
	}
}
