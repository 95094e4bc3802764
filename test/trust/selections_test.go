package trust

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

var (
	selectedHashKeys = []string{"eu:1", "eu:2", "eu:21", "eu:3", "us:1", "us:2", "us:31"}
	selectedSortKeys = []string{"a", "aa", "ab", "b", "ba", "bab", "c"}
)

// record is as HTTP shows it. Its value is {"n":DIGIT}, so that values sort as their numbers do.
type record struct {
	HashKey string `json:"hash_key"`
	SortKey string `json:"sort_key"`
	Value   string `json:"value"`
}

func valueOf(n int) string { return fmt.Sprintf(`{"n":%d}`, n) }

// selection is a read of several records. Empty and zero members select everything.
type selection struct {
	hashKey, from, below string
	prefix, suffix       string // of sort keys; at most one is set
	least                int    // of the field n
	reverse              bool
	pageSize             int
}

func drawSelection(r *rand.Rand) selection {
	sometimes := func(choices []string) string {
		if r.IntN(3) > 0 {
			return ""
		}
		return choices[r.IntN(len(choices))]
	}
	s := selection{prefix: sometimes(selectedSortKeys), least: max(0, r.IntN(8)-4), reverse: r.IntN(2) == 0}
	s.pageSize = []int{1, 2, 3, 7, 100}[r.IntN(5)]
	if s.prefix == "" {
		s.suffix = sometimes(selectedSortKeys)
	}
	if r.IntN(2) == 0 {
		s.hashKey = selectedHashKeys[r.IntN(4)]
		s.from, s.below = sometimes(selectedSortKeys[:3]), sometimes(selectedSortKeys[3:])
	}
	return s
}

// of is the model: it selects from all records, for a user who may read the hash keys with a prefix.
func (s selection) of(all []record, part string, byIndex bool) (want []record) {
	for _, r := range all {
		inHashKeys := strings.HasPrefix(r.HashKey, part) && (s.hashKey == "" || r.HashKey == s.hashKey)
		inRange := r.SortKey >= s.from && (s.below == "" || r.SortKey < s.below)
		matches := strings.HasPrefix(r.SortKey, s.prefix) && strings.HasSuffix(r.SortKey, s.suffix)
		if inHashKeys && inRange && matches && r.Value >= valueOf(s.least) {
			want = append(want, r)
		}
	}
	stored := func(r record) []byte { return key.AppendStored(nil, []byte(r.HashKey), []byte(r.SortKey)) }
	slices.SortFunc(want, func(a, b record) int { return bytes.Compare(stored(a), stored(b)) })
	if byIndex {
		slices.SortStableFunc(want, func(a, b record) int { return strings.Compare(a.Value, b.Value) })
	}
	if s.reverse {
		slices.Reverse(want)
	}
	return want
}

func (s selection) filter() string {
	if s.suffix != "" {
		return fmt.Sprintf("n >= %d and ends_with($sort_key, %q)", s.least, s.suffix)
	}
	return fmt.Sprint("n >= ", s.least)
}

// reader is a user with each of the interfaces.
type reader struct {
	*testing.T
	table   *client.Table
	part    string
	server  string // for HTTP; empty for the fake, which has none
	session *command.Session
	thrift  *store.StoreClient // nil for the fake
}

// resultPage is as HTTP shows it.
type resultPage struct {
	Records []record
	Cursor  string
}

func (r reader) goScan(s selection, cursor string) (page resultPage) {
	o := client.ScanOptions{PageSize: s.pageSize, Reverse: s.reverse, NoPrefetch: true}
	o.SortKeys = client.Filter{Type: client.MatchPrefix, Pattern: []byte(s.prefix)}
	if s.suffix != "" {
		o.SortKeys = client.Filter{Type: client.MatchPostfix, Pattern: []byte(s.suffix)}
	}
	scanner := r.table.Scan([]byte(s.hashKey), client.Range{Start: []byte(s.from), Stop: []byte(s.below)}, o)
	if s.hashKey == "" {
		scanners, err := r.table.UnorderedScanners(r.Context(), 1, o)
		require.NoError(r, err)
		scanner = scanners[0]
	}
	scanner, err := scanner.ContinueAt(cursor)
	if err == nil && s.least > 0 {
		scanner, err = scanner.Where("n >= ?", s.least)
	}
	require.NoError(r, err)
	defer scanner.Close()
	rows, err := scanner.NextPage(r.Context())
	if errors.Is(err, io.EOF) {
		return page
	}
	require.NoError(r, err)
	for _, row := range rows {
		page.Records = append(page.Records, record{string(row.HashKey), string(row.SortKey), string(row.Value)})
	}
	page.Cursor = scanner.PageToken()
	return page
}

func (r reader) goQuery(s selection, cursor string) resultPage {
	q := client.Query{
		Index: "by_n", Where: s.filter(), Reverse: s.reverse, Limit: s.pageSize, Cursor: cursor,
		SortKeyPrefix: []byte(s.prefix), SortKeyFrom: []byte(s.from), SortKeyBelow: []byte(s.below),
	}
	if s.hashKey != "" {
		q.HashKey = []byte(s.hashKey)
	}
	found, err := r.table.Query(r.Context(), q)
	require.NoError(r, err)
	page := resultPage{Cursor: found.Cursor}
	for _, m := range found.Records {
		page.Records = append(page.Records, record{string(m.HashKey), string(m.SortKey), string(m.Value)})
	}
	return page
}

// options returns the parameters or flags that are not empty. more has further names and values in turn.
func (s selection) options(sortKeyLead, cursor string, more ...string) url.Values {
	more = append(more, sortKeyLead+"from", s.from, sortKeyLead+"below", s.below, sortKeyLead+"prefix", s.prefix,
		"cursor", cursor, "limit", fmt.Sprint(s.pageSize))
	if s.reverse {
		more = append(more, "reverse", "true")
	}
	options := url.Values{}
	for pair := range slices.Chunk(more, 2) {
		if pair[1] != "" {
			options.Set(pair[0], pair[1])
		}
	}
	return options
}

func (r reader) get(resource string, options url.Values) (page resultPage) {
	reply, err := r.table.Client().HTTPGet(r.Context(), r.server, "/api/v1/tables/temp/"+resource+"?"+options.Encode())
	require.NoError(r, err)
	body, err := io.ReadAll(reply.Body)
	require.NoError(r, errors.Join(err, reply.Body.Close()))
	require.Equal(r, 200, reply.StatusCode, "%s", body)
	require.NoError(r, json.Unmarshal(body, &page))
	return page
}

func (r reader) httpListing(s selection, cursor string) resultPage {
	return r.get("records", s.options("sort_key_", cursor, "hash_key", s.hashKey, "sort_key_suffix", s.suffix))
}

func (r reader) httpQuery(s selection, cursor string) resultPage {
	return r.get("query", s.options("sort_key_", cursor, "hash_key", s.hashKey, "index", "by_n", "where", s.filter()))
}

func (r reader) shell(line string, options url.Values) (page resultPage) {
	var words []parse.Word
	for word := range strings.FieldsSeq(line + " -o json") {
		words = append(words, parse.Word{Text: word})
	}
	for name := range options {
		words = append(words, parse.Word{Text: "--" + name + "=" + options.Get(name)})
	}
	var out, errs bytes.Buffer
	r.session.Printer = &render.Printer{Out: &out, Err: &errs}
	require.Zero(r, r.session.Run(r.Context(), words), "%v: %s%s", words, &out, &errs)
	var shown struct {
		Rows   []map[string]struct{ UTF8 string }
		Cursor string
	}
	require.NoError(r, json.Unmarshal(out.Bytes(), &shown), "%s", &out)
	for _, row := range shown.Rows {
		page.Records = append(page.Records, record{row["hash_key"].UTF8, row["sort_key"].UTF8, row["value"].UTF8})
	}
	page.Cursor = shown.Cursor
	return page
}

func (r reader) shellScan(s selection, cursor string) resultPage {
	options := s.options("", cursor, "suffix", s.suffix)
	if s.least > 0 {
		options.Set("where", fmt.Sprint("n >= ", s.least))
	}
	return r.shell("scan "+s.hashKey, options)
}

func (r reader) shellQuery(s selection, cursor string) resultPage {
	return r.shell("query", s.options("", cursor, "hash_key", s.hashKey, "index", "by_n", "where", s.filter()))
}

// begin reads the first page of a selection through each interface. Its results read and check the rest.
func (r reader) begin(s selection, all []record) (rests []func()) {
	through := func(name string, s selection, byIndex bool, read func(selection, string) resultPage) {
		page := read(s, "")
		rests = append(rests, func() {
			got := slices.Concat(page.Records)
			for page.Cursor != "" && len(got) <= len(all) {
				page = read(s, page.Cursor)
				got = slices.Concat(got, page.Records)
			}
			require.Equal(r, s.of(all, r.part, byIndex), got, "%s at %q for part %q: %+v", name, r.server, r.part, s)
		})
	}
	scan := s
	scan.reverse = s.reverse && s.hashKey != "" // only queries read a whole table backwards
	through("Go scan", scan, false, r.goScan)
	through("Go query", s, true, r.goQuery)
	through("shell scan", scan, false, r.shellScan)
	through("shell query", s, true, r.shellQuery)
	if r.server != "" {
		scan.least = 0 // a listing has no filter on values
		through("HTTP listing", scan, false, r.httpListing)
		through("Thrift", scan, false, r.thriftPage)
		through("HTTP query", s, true, r.httpQuery)
	}
	return rests
}

func newReader(t *testing.T, metas []string, server, part string, o ...client.Option) reader {
	session := &command.Session{Metas: metas, ClientOptions: o, Timeout: command.DefaultTimeout, Table: "temp"}
	t.Cleanup(func() { session.Close() })
	return reader{t, cluster.Connect(t, metas, o...).Table("temp"), part, server, session, nil}
}

func (r reader) create(all []record) {
	a := admin.New(r.table.Client())
	o := admin.CreateOptions{Partitions: 8, Replicas: 1, Envs: map[string]string{"storage.shards": "1"}}
	_, err := a.CreateTable(r.Context(), "temp", o)
	require.NoError(r, err)
	require.NoError(r, a.CreateIndex(r.Context(), "temp", admin.Index{Name: "by_n", Paths: []string{"n"}}))
	for _, record := range all {
		require.NoError(r, r.table.Set(r.Context(), []byte(record.HashKey), []byte(record.SortKey), []byte(record.Value)))
	}
}

func TestSelectionsAgreeInAllInterfaces(t *testing.T) {
	skip.IfShort(t)
	random := seed.Rand(t)
	var all []record
	for _, hashKey := range selectedHashKeys {
		for _, sortKey := range selectedSortKeys {
			all = append(all, record{hashKey, sortKey, valueOf(random.IntN(5))})
		}
	}
	virtual(t, cluster.Options{Replicas: 2, Log: io.Discard}, func(t *testing.T, s *secured) {
		user := func(name, server, part string) reader {
			o := append(s.ClientOptions(), client.WithCertificate(s.issue(t, name, false)))
			r := newReader(t, s.Metas(), s.Addr(server), part, o...)
			r.thrift = s.thrift(t, server, name)
			return r
		}
		root := user(cert.Root, s.Replicas()[0], "")
		change(t, root.table.Client(), s.Metas()[0], grant("ada", "reader", "temp", "eu:*"))
		root.create(all)
		network := new(memnet.Network)
		fake := fakekv.Start(t, fakekv.Options{Listen: network.Listen})
		faked := newReader(t, fake.Metas(), "", "", client.WithDialer(network.Dial))
		faked.create(all)
		readers := []reader{root, user("ada", s.Replicas()[1], "eu:"), faked}

		a := admin.New(root.table.Client())
		for round := range 3 {
			var rests []func()
			for range 10 {
				drawn := drawSelection(random)
				for _, r := range readers {
					rests = append(rests, r.begin(drawn, all)...)
				}
			}
			fake.Split("temp")
			s.Eventually("the split begins", func() error {
				_, err := a.SplitShard(t.Context(), fmt.Sprint("temp.", round/2), 0)
				return err
			})
			s.until("the split ends", func() bool {
				shards, err := a.Shards(t.Context(), "temp")
				return err == nil && len(shards) == round+2
			})
			for _, rest := range rests {
				rest()
			}
		}
	})
}
