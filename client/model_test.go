package client_test

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

// recordModel is what docs/reference/go-client.md says of a table, as a map, beside a client that does the same.
// Calls go through the Async forms, and their buffers are overwritten as soon as those return.
type recordModel struct {
	t       *testing.T
	tab     *client.Table
	rnd     *rand.Rand
	records map[[2]string]modelRecord
	lent    [][]byte
}

type modelRecord struct {
	value   string
	expires int64 // Unix seconds, 0 = never
}

// The keys are prefixes of each other and lie at both ends of the order of bytes.
var (
	modelHashKeys = []string{"h", "h\x00", "\xff"}
	modelSortKeys = []string{"", "\x00", "a", "a\x00", "ab", "b", "ba", "\xff", "\xff\xff"}
	modelValues   = []string{"", "1", "-5", "12", "text"}
	modelTTLs     = []time.Duration{0, 0, client.NoTTL, 20500 * time.Millisecond, time.Minute}
)

func pick[T any](rnd *rand.Rand, from []T) T { return from[rnd.IntN(len(from))] }

func (m *recordModel) lend(s string) []byte {
	m.lent = append(m.lent, []byte(s))
	return m.lent[len(m.lent)-1]
}

// await takes the buffers back, and only then waits.
func await[T any](m *recordModel, d *client.Deferred[T]) (T, error) {
	for _, buffer := range m.lent {
		copy(buffer, "?????")
	}
	m.lent = nil
	return d.Wait(m.t.Context())
}

func (m *recordModel) get(h, s string) (modelRecord, bool) {
	r, ok := m.records[[2]string{h, s}]
	if !ok || r.expires != 0 && r.expires <= time.Now().Unix() {
		return modelRecord{}, false
	}
	return r, true
}

func (m *recordModel) set(h, s, value string, ttl time.Duration) {
	r := modelRecord{value: value}
	if ttl > 0 {
		r.expires = time.Now().Unix() + int64(math.Ceil(ttl.Seconds()))
	}
	m.records[[2]string{h, s}] = r
}

func (m *recordModel) del(h, s string) { delete(m.records, [2]string{h, s}) }

// someRange draws a range, and gives the records in it.
func (m *recordModel) someRange(h string) (r client.Range, in []client.Record) {
	start, stop, pattern := pick(m.rnd, modelSortKeys[:4]), pick(m.rnd, modelSortKeys), pick(m.rnd, []string{"", "a", "b"})
	r = client.Range{Start: m.lend(start), Stop: m.lend(stop), StartExclusive: m.rnd.IntN(2) == 0, StopInclusive: m.rnd.IntN(2) == 0}
	r.Filter = client.Filter{Type: client.FilterType(m.rnd.IntN(4)), Pattern: m.lend(pattern)}
	matches := map[client.FilterType]func(s, pattern string) bool{
		client.MatchAnywhere: strings.Contains, client.MatchPrefix: strings.HasPrefix, client.MatchPostfix: strings.HasSuffix,
	}[r.Filter.Type]
	for _, s := range modelSortKeys {
		from, to := s > start || s == start && !r.StartExclusive, stop == "" || s < stop || s == stop && r.StopInclusive
		if found, ok := m.get(h, s); ok && from && to && (matches == nil || matches(s, pattern)) {
			in = append(in, client.Record{SortKey: b(s), Value: b(found.value)})
		}
	}
	return r, in
}

func (m *recordModel) write(ctx context.Context, h, s string) {
	value, ttl, other := pick(m.rnd, modelValues), pick(m.rnd, modelTTLs), pick(m.rnd, modelSortKeys)
	switch m.rnd.IntN(3) {
	case 0:
		must(await(m, m.tab.SetTTLAsync(ctx, m.lend(h), m.lend(s), m.lend(value), ttl)))
	case 1: // of equal sort keys the last counts
		must(await(m, m.tab.MultiSetTTLAsync(ctx, m.lend(h), []client.Record{{SortKey: m.lend(other)}, {SortKey: m.lend(s), Value: m.lend(value)}}, ttl)))
		m.set(h, other, "", ttl)
	case 2:
		second := pick(m.rnd, modelHashKeys)
		must(await(m, m.tab.BatchSetAsync(ctx, []client.Entry{
			{HashKey: m.lend(second), SortKey: m.lend(other), TTL: ttl}, {HashKey: m.lend(h), SortKey: m.lend(s), Value: m.lend(value), TTL: ttl},
		})))
		m.set(second, other, "", ttl)
	}
	m.set(h, s, value, ttl)
}

func (m *recordModel) remove(ctx context.Context, h, s string) {
	switch other := pick(m.rnd, modelSortKeys); m.rnd.IntN(4) {
	case 0:
		must(await(m, m.tab.DelAsync(ctx, m.lend(h), m.lend(s))))
	case 1:
		must(await(m, m.tab.MultiDelAsync(ctx, m.lend(h), [][]byte{m.lend(s), m.lend(other)})))
		m.del(h, other)
	case 2:
		must(await(m, m.tab.BatchDelAsync(ctx, []client.Key{{HashKey: m.lend(h), SortKey: m.lend(s)}, {HashKey: m.lend("h"), SortKey: m.lend(other)}})))
		m.del("h", other)
	case 3:
		r, in := m.someRange(h)
		if (r.Filter.Type == client.NoFilter) != (len(r.Filter.Pattern) == 0) { // half a filter
			_, err := m.tab.DelRange(ctx, m.lend(h), r)
			require.ErrorIs(m.t, err, client.ErrInvalidArgument)
			return
		}
		require.EqualValues(m.t, len(in), must(await(m, m.tab.DelRangeAsync(ctx, m.lend(h), r))))
		for _, gone := range in {
			m.del(h, string(gone.SortKey))
		}
		return
	}
	m.del(h, s)
}

func (m *recordModel) increment(ctx context.Context, h, s string) {
	old, _ := m.get(h, s)
	ttl := pick(m.rnd, modelTTLs)
	sum, err := await(m, m.tab.IncrTTLAsync(ctx, m.lend(h), m.lend(s), -3, ttl))
	if old.value == "text" {
		require.ErrorIs(m.t, err, client.ErrInvalidArgument)
		return
	}
	require.EqualValues(m.t, must(strconv.Atoi(cmp.Or(old.value, "0")))-3, must(sum, err))
	if m.set(h, s, fmt.Sprint(sum), ttl); ttl == 0 {
		m.records[[2]string{h, s}] = modelRecord{fmt.Sprint(sum), old.expires}
	}
}

func (m *recordModel) exchange(ctx context.Context, h, s string) {
	expected, ttl := pick(m.rnd, modelValues), pick(m.rnd, modelTTLs)
	var want client.ExchangeResult
	if old, ok := m.get(h, s); ok && old.value == expected {
		want.Exchanged = true
		m.set(h, s, "7", ttl)
	} else if ok {
		want.Exist, want.Actual = true, b(old.value)
	}
	require.Equal(m.t, want, must(await(m, m.tab.CompareExchangeAsync(ctx, m.lend(h), m.lend(s), m.lend(expected), m.lend("7"), ttl))))
}

// writeIfExists checks one record and writes another, or the same.
func (m *recordModel) writeIfExists(ctx context.Context, h, s string) {
	target, ttl, moves := pick(m.rnd, modelSortKeys), pick(m.rnd, modelTTLs), m.rnd.IntN(2) == 0
	condition := client.Check{SortKey: m.lend(s), Type: client.ValueExist, ReturnValue: m.rnd.IntN(2) == 0}
	var d *client.Deferred[client.CheckResult]
	if moves {
		d = m.tab.CheckAndMutateAsync(ctx, m.lend(h), condition, []client.Mutation{client.DeleteMutation(m.lend(s)), client.PutMutation(m.lend(target), m.lend("8"), ttl)})
	} else {
		d = m.tab.CheckAndSetAsync(ctx, m.lend(h), condition, client.Put{SortKey: m.lend(target), Value: m.lend("8"), TTL: ttl})
	}
	old, ok := m.get(h, s)
	want := client.CheckResult{Passed: ok}
	if ok && condition.ReturnValue {
		want.Exist, want.Value = true, b(old.value)
	}
	require.Equal(m.t, want, must(await(m, d)))
	if ok && moves {
		m.del(h, s)
	}
	if ok {
		m.set(h, target, "8", ttl)
	}
}

func (m *recordModel) readOne(ctx context.Context, h, s string) {
	want, ok := m.get(h, s)
	value, err := await(m, m.tab.GetAsync(ctx, m.lend(h), m.lend(s)))
	batch := must(await(m, m.tab.BatchGetAsync(ctx, []client.Key{{HashKey: m.lend("none")}, {HashKey: m.lend(h), SortKey: m.lend(s)}})))
	multi := must(await(m, m.tab.MultiGetAsync(ctx, m.lend(h), [][]byte{m.lend("none"), m.lend(s)}, client.MultiGetOptions{})))
	ttl, ttlErr := await(m, m.tab.TTLAsync(ctx, m.lend(h), m.lend(s)))
	if !ok {
		for _, err := range []error{err, batch[1].Err, ttlErr} {
			require.ErrorIs(m.t, err, client.ErrNotFound)
		}
		require.Empty(m.t, multi.Records)
		return
	}
	// The values are compared after later replies have passed through the same connection.
	require.Equal(m.t, slices.Repeat([][]byte{b(want.value)}, 3), [][]byte{value, batch[1].Value, multi.Records[0].Value})
	if want.expires == 0 {
		require.Equal(m.t, client.NoTTL, ttl)
	} else {
		require.Equal(m.t, want.expires, time.Now().Add(ttl).Unix())
	}
}

func (m *recordModel) readRange(ctx context.Context, h, _ string) {
	r, in := m.someRange(h)
	if r.Filter.Type == client.NoFilter && len(r.Filter.Pattern) > 0 {
		_, err := m.tab.MultiGetRange(ctx, m.lend(h), client.RangeOptions{Range: r})
		require.ErrorIs(m.t, err, client.ErrInvalidArgument)
		return
	}
	scanner := m.tab.Scan(m.lend(h), r, client.ScanOptions{PageSize: 1 + m.rnd.IntN(4), NoPrefetch: m.rnd.IntN(2) == 0})
	got := must(await(m, m.tab.MultiGetRangeAsync(ctx, m.lend(h), client.RangeOptions{Range: r, Reverse: m.rnd.IntN(2) == 0})))
	var scanned []client.Record
	for row, err := range scanner.Rows(ctx) {
		scanned = append(scanned, client.Record{SortKey: must(row, err).SortKey, Value: row.Value})
	}
	require.Equal(m.t, client.Records{Records: in, Complete: true}, got)
	require.Equal(m.t, in, scanned)
}

func (m *recordModel) readKeys(ctx context.Context, h, _ string) {
	want := client.SortKeys{Complete: true}
	for _, s := range modelSortKeys {
		if _, ok := m.get(h, s); ok {
			want.SortKeys = append(want.SortKeys, b(s))
		}
	}
	require.Equal(m.t, want, must(await(m, m.tab.GetSortKeysAsync(ctx, m.lend(h), client.MultiGetOptions{}))))
	require.EqualValues(m.t, len(want.SortKeys), must(await(m, m.tab.SortKeyCountAsync(ctx, m.lend(h)))))
}

// Refusals, moved leaders and doubled partitions change no result.
func TestOperationsAgainstAModel(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		m := &recordModel{t: t, tab: s.tab, rnd: rand.New(rand.NewPCG(1, 0)), records: map[[2]string]modelRecord{}}
		steps := []func(context.Context, string, string){
			m.write, m.write, m.remove, m.increment, m.exchange, m.writeIfExists, m.readOne, m.readOne, m.readRange, m.readKeys,
		}
		for i := range 700 {
			// A step takes less than half a second, so it never spans the expiry of a record.
			time.Sleep(time.Until(time.Now().Truncate(time.Second / 2).Add(time.Second / 2)))
			switch fault := m.rnd.IntN(8); {
			case i%300 == 299:
				s.Split("temp")
			case fault == 0:
				s.MoveLeader("temp", m.rnd.IntN(8))
			case fault == 1:
				s.Script(anyDataCall, 1, fakekv.Action{Error: "ERR_BUSY"})
			}
			pick(m.rnd, steps)(t.Context(), pick(m.rnd, modelHashKeys), pick(m.rnd, modelSortKeys))
		}
	}, client.WithKeepalive(time.Minute, time.Minute))
}
