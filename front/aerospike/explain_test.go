package aerospike

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// where adds a filter as FieldQueryText.
func (m request) where(flags byte, text string) request {
	return m.with(aerospike.FieldQueryText, string([]byte{flags})+text)
}

func (m request) hinting(index string) request { return m.with(aerospike.FieldIndexName, index) }

// plannedIndex returns the index that is chosen for a query of the set s, or "" for a scan.
func (c *client) plannedIndex(text string) string {
	c.t.Helper()
	plan := c.call(inSet("s").where(textExplain, text))
	require.Zero(c.t, plan.Result, text)
	return string(plan.Fields.Get(aerospike.FieldIndexName))
}

// following returns the query that executes a plan. As clients do, it removes the bin from the range.
func following(plan aerospike.Message, text string) request {
	m, r := scan("s").where(0, text), plan.Fields.Get(aerospike.FieldIndexRange)
	if r == nil {
		return m
	}
	m = m.hinting(string(plan.Fields.Get(aerospike.FieldIndexName)))
	return m.with(aerospike.FieldIndexRange, "\x01\x00"+string(r[2+r[1]:]))
}

func (s *server) awaitIndexes() {
	s.Await("the indexes", func() bool {
		s.Host.Poke()
		return !slices.ContainsFunc(s.Inventory.Indexes(gatetest.Table), func(x setting.Index) bool {
			return !s.Inventory.Indexed(gatetest.Table, x.ID())
		})
	})
}

// setIndexes replaces the indexes with those that the parameters of sindex-create describe.
func (s *server) setIndexes(definitions ...string) {
	creator, _ := s.detached()
	var all []setting.Index
	for _, definition := range definitions {
		x, err := creator.compileIndex(new(parseQuestion("sindex-create:indexname=" + definition)))
		require.NoError(s.t, err)
		all = append(all, x)
	}
	s.Set(setting.IndexesName, setting.IndexesText(all))
	s.awaitIndexes()
}

// putting writes bins that are given as JSON.
func (c *client) putting(m request, values map[string]string) request {
	for name, value := range values {
		particle, data, err := bins.ParseJSON([]byte(value))
		require.NoError(c.t, err)
		m = m.op(bins.OpWrite, particle, name, string(data))
	}
	return m.flags(0, aerospike.Info2Write, 0, 0)
}

func TestChoiceOfAnIndex(t *testing.T) {
	s, c := alone(t)
	var rows []request
	for i := range 40 {
		rows = append(rows, c.putting(add("s", i, i), map[string]string{"a": fmt.Sprint(i % 2), "w": fmt.Sprint(i)}))
	}
	c.numbers(batch(rows...))
	s.setIndexes("a;set=s;bin=a;type=numeric", "n;set=s;bin=n;type=numeric", "w;bin=w;type=numeric",
		"other;set=other;bin=o;type=numeric")
	const required, binding = textExplain | textRequireIndex, textExplain | textBindingHint
	const both, contradiction = "$.a == 1 and $.n > 38", "$.z > 9 and $.z < 1"
	for i, q := range []struct {
		request
		result uint8
		index  string
	}{
		{inSet("s").where(textExplain, both), 0, "n"},
		{inSet("s").where(required, "$.a == 1 and $.w == 1"), 0, "w"},
		{inSet("s").where(required, "$.w == 1 and $.n == 1"), 0, "n"},
		{inSet("s").where(required, "$.n > 50 and $.a == 2"), 0, "a"},
		{inSet("s").where(required, "$.w == 1"), 0, "w"},
		{inSet("").where(textExplain, "$.n == 1"), 0, ""},
		{inSet("s").where(textExplain, "$.o == 1"), 0, ""},
		{inSet("s").where(textExplain, "$.n == 'x'"), 0, ""},
		{inSet("s").where(required, "$.n == 1 or $.a == 1"), aerospike.NoIndex, ""},
		{inSet("s").where(textExplain, both).hinting("a"), 0, "a"},
		{inSet("s").where(binding, both).hinting("a"), 0, "a"},
		{inSet("s").where(textExplain, both).hinting("w"), 0, "n"},
		{inSet("s").where(binding, both).hinting("w"), aerospike.NoIndex, ""},
		{inSet("s").where(required, contradiction), row.FilteredOut, ""},
		{inSet("s").where(binding, contradiction).hinting("a"), row.FilteredOut, ""},
		{inSet("s").where(binding, contradiction).hinting("absent"), aerospike.NoIndex, ""},
		{inSet("s").where(textExplain|1, "\x00$.n == 1"), 0, "n"},
		{inSet("s").where(textExplain|1, "\x02$.n == 1"), aerospike.Parameter, ""},
		{inSet("s").where(textExplain|16, both), aerospike.Parameter, ""},
		{inSet("s").where(textExplain, ""), aerospike.Parameter, ""},
		{inSet("s").where(textExplain, both).hinting(""), aerospike.Parameter, ""},
		{inSet("s").where(textExplain, both).hinting(strings.Repeat("a", 64)), aerospike.Parameter, ""},
		{scan("s").where(textRequireIndex, both), aerospike.Parameter, ""},
		{scan("s").where(0, both).below(5), aerospike.Parameter, ""},
		{scan("s").with(aerospike.FieldQueryText, ""), aerospike.Parameter, ""},
		{get("s", 1).where(0, "false"), aerospike.Parameter, ""},
		{batch(get("s", 1)).where(0, "false"), aerospike.Parameter, ""},
	} {
		answer := c.call(q.request)
		require.Equal(t, q.result, answer.Result, i)
		require.Equal(t, q.index, string(answer.Fields.Get(aerospike.FieldIndexName)), i)
	}
	s.dial("eve").expect(aerospike.RoleViolation, inSet("s").where(textExplain, both))
	require.Equal(t, "a", s.dial("ada").plannedIndex("$.a == 1 and $.w == 1"), "w covers sets that ada cannot read")

	const selective = "$.n >= 7 and $.n < 9 and $.a:INT + 0 < 2"
	plan := c.call(inSet("s").where(textExplain, selective))
	require.Equal(t, rangeOfN(7, 8), string(plan.Fields.Get(aerospike.FieldIndexRange)), "only two records are read")
	require.ElementsMatch(t, []int{7, 8}, c.numbers(following(plan, selective)))
	s.setIndexes("n;set=s;bin=a;type=numeric")
	c.expect(aerospike.NoIndex, following(plan, selective), "the name now belongs to another index")
	s.setIndexes("n;set=s;type=numeric;exp=" + encoded(asText("$.a + 0")))
	c.expect(aerospike.NoIndex, following(plan, selective), "that index serves another term, with another range")
}

func TestPlansWaitUntilAllServersHaveBuiltTheIndex(t *testing.T) {
	s, c := alone(t)
	s.setIndexes("n;set=s;bin=n;type=numeric")
	s.setPeers(Peer{NodeID: nodeIDs.Add(1), Address: s.self.Address})
	built := c.ask("sindex-list")
	var listing string
	s.ask = func(string, string, time.Time) (answer string, _ error) {
		s.locked(func() { answer = listing })
		return answer, nil
	}
	for _, theirs := range []string{"", strings.Replace(built, "state=RW", "state=WO", 1), built} {
		s.locked(func() { listing = theirs })
		require.Equal(t, theirs == built, c.plannedIndex("$.n == 1") == "n", theirs)
	}
}

// Records 0 to stable-1 keep the bins that filters read, while a writer changes them otherwise, and
// moves further records in and out of the indexes.
func TestPlannedQueriesEqualScansBesideAWriter(t *testing.T) {
	skip.IfShort(t)
	s, c := alone(t)
	const stable, moving = 60, 20
	r := seed.Rand(t)
	value := func() string { // of mixed types, which an index must not confuse
		return fmt.Sprintf([]string{"%d", "%d", "%d", `"%d"`, "%d.0"}[r.IntN(5)], r.IntN(6))
	}
	record := func(i int) request {
		point := fmt.Sprintf("\x00\x00\x00"+`{"type":"Point","coordinates":[%d,0]}`, r.IntN(6))
		return c.putting(about("s", i), map[string]string{
			"n": fmt.Sprint(i), "a": value(), "l": fmt.Sprintf("[%s,%s,%s]", value(), value(), value()),
			"m": fmt.Sprintf(`{"%d":%s,"k":%s,"l":[%s]}`, r.IntN(6), value(), value(), value()),
		}).op(bins.OpWrite, bins.ParticleGeo, "g", point)
	}
	var initial, changes []request
	for i := range stable {
		initial = append(initial, record(i))
		changes = append(changes, record(stable+r.IntN(moving)), remove("s", stable+r.IntN(moving)), add("s", i, 0))
	}
	c.numbers(batch(initial...))
	s.setIndexes("a;bin=a;type=numeric", "as;bin=a;type=string", "l;bin=l;type=numeric;indextype=list",
		"ls;bin=l;type=string;indextype=list", "keys;bin=m;type=string;indextype=mapkeys",
		"values;bin=m;type=numeric;indextype=mapvalues", "g;bin=g;type=geo2dsphere",
		"k;bin=m;type=numeric;context="+encoded("\x92\x22\xa2\x03k"),
		"ml;bin=m;type=numeric;indextype=list;context="+encoded("\x92\x22\xa2\x03l"),
		"last;bin=l;type=numeric;context="+encoded("\x92\x10\xff"),
		"count;type=numeric;exp="+encoded(asText("$.l:LIST.*[?(@ > 2)].count():NO_FAIL")))
	terms := []string{ // § stands for a random digit
		"$.a == §", "$.a > §", "§ >= $.a", "$.a:LOCAL:STRING == '§'", "§ in $.l", "'§' in $.l", "$.l.[=§].exists()",
		"$.l.[=§:4].count() > 0", "$.m.'§'.exists() == true", "$.m.{=§,}.count() >= 1", "$.m.k < §", "§ in $.m.l",
		"$.l.[-1] >= §", "$.l:LIST.*[?(@ > 2)].count():NO_FAIL <= §", "$.a:LOCAL:FLOAT.toInt() == §", "not($.a == §)",
		`geoCompare($.g, geoJson('{"type":"AeroCircle","coordinates":[[§,0],150000]}'))`,
	}

	stop, writer := make(chan struct{}), s.dial("root")
	var writing sync.WaitGroup
	defer writing.Wait()
	defer close(stop)
	writing.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
				writer.call(changes[i%len(changes)])
			}
		}
	})
	used := map[string]bool{}
	for i := range 10 * len(terms) {
		chosen := []string{terms[i%len(terms)], terms[r.IntN(len(terms))], terms[r.IntN(len(terms))]}
		chosen = chosen[:1+i/len(terms)%3]
		for j, term := range chosen {
			chosen[j] = strings.ReplaceAll(term, "§", fmt.Sprint(r.IntN(5)))
		}
		text := strings.Join(chosen, " and ")
		found := func(m request) []int {
			return slices.DeleteFunc(c.numbers(m), func(n int) bool { return n >= stable })
		}
		want, plan := found(scan("s").matching(text)), c.call(inSet("s").where(textExplain, text))
		if plan.Result == row.FilteredOut {
			require.Empty(t, want, text)
			continue
		}
		require.Zero(t, plan.Result, text)
		require.ElementsMatch(t, want, found(following(plan, text)), text)
		used[string(plan.Fields.Get(aerospike.FieldIndexName))] = true
	}
	require.Len(t, used, 1+len(s.Inventory.Indexes(gatetest.Table)), "every index and the scan are used")
}
