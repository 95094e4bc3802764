package system

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
	"github.com/arionkv/arion/test/skip"
)

// counted is more records than a change by filter reads in one page.
const counted = 1200

func (s scene) fillCounters() *client.Table {
	s.shell("table create users --partitions 4 --shards 1")
	require.NoError(s.t, s.admin.CreateIndex(s.t.Context(), "users", admin.Index{Name: "by_n", Paths: []string{"n"}}))
	var entries []client.Entry
	for i := range counted {
		value := fmt.Appendf(nil, `{"id":%d,"n":0}`, i)
		entries = append(entries, client.Entry{HashKey: fmt.Append(nil, i%40), SortKey: fmt.Append(nil, i), Value: value})
	}
	users := s.Connect().Table("users")
	_, err := users.BatchSet(s.t.Context(), entries)
	require.NoError(s.t, err)
	return users
}

// failOver loses the replies of a leader of "users" for a while, and then cuts its power. It returns at once.
func (s scene) failOver() (wait func()) {
	shards, err := s.admin.Shards(s.t.Context(), "users")
	require.NoError(s.t, err)
	leader := s.NameAt(shards[0].Leader)
	s.Net().SetLink(s.Host(leader), s.world.Host("client"), memnet.Link{Cut: true})
	var fault sync.WaitGroup
	fault.Go(func() {
		time.Sleep(200 * time.Millisecond)
		s.PowerOff(leader)
	})
	return fault.Wait
}

func TestUpdateByFilterAddsOneThroughSplitAndFailover(t *testing.T) {
	for _, filter := range []string{"n >= 0", "id >= 0"} { // with and without the index
		run(t, func(t *testing.T, s scene) {
			users, batches := s.fillCounters(), 0
			disturb := func(client.BulkResult) error {
				batches++
				switch batches {
				case 1:
					s.splitAll("users")
				case 2:
					t.Cleanup(s.failOver())
				}
				return nil
			}
			q := client.Query{Where: filter, Scan: true}
			r, err := users.UpdateWhere(t.Context(), q, client.Update{Set: "n += 1"}, client.BulkOptions{Progress: disturb})
			require.NoError(t, err)
			require.EqualValues(t, counted, r.Changed)
			ones, err := users.QueryCount(t.Context(), client.Query{Where: "n = 1"})
			require.NoError(t, err)
			require.EqualValues(t, counted, ones)
		})
	}
}

func TestFilteredScanThroughSplitAndFailover(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		scanners, err := s.fillCounters().UnorderedScanners(t.Context(), 1, client.ScanOptions{PageSize: 7})
		require.NoError(t, err)
		filtered, err := scanners[0].Where("id < 200")
		require.NoError(t, err)
		var got, want []string
		for row, err := range filtered.Rows(t.Context()) {
			require.NoError(t, err)
			got = append(got, string(row.SortKey))
			switch len(got) {
			case 10:
				s.splitAll("users")
			case 30:
				t.Cleanup(s.failOver())
			}
		}
		for i := range 200 {
			want = append(want, fmt.Sprint(i))
		}
		require.ElementsMatch(t, want, got)
	})
}

// A long scan requests segments of its shard ahead.
func TestLongScanThroughSplitAndFailover(t *testing.T) {
	skip.IfShort(t)
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users --partitions 4 --shards 1")
		users, value := s.Connect().Table("users"), make([]byte, 16<<10)
		var got, want []string
		for i := range 800 {
			hashKey := fmt.Append(nil, min(i, 700)) // the last has several pages
			require.NoError(t, users.Set(t.Context(), hashKey, fmt.Append(nil, i), value))
			want = append(want, fmt.Sprint(i))
		}
		scanners, err := users.UnorderedScanners(t.Context(), 1, client.ScanOptions{Reuse: true})
		require.NoError(t, err)
		scanner := scanners[0]
		s.Net().SetLatency(time.Millisecond)
		for {
			row, err := scanner.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			require.NoError(t, err)
			got = append(got, string(row.SortKey))
			switch len(got) {
			case 1:
				inFlight, _ := users.Client().InFlight()
				require.EqualValues(t, 2, inFlight)
			case 80:
				require.NoError(t, scanner.Close())
				scanner, err = users.ResumeScan(scanner.Cursor())
				require.NoError(t, err)
			case 160:
				s.splitAll("users")
			case 560:
				t.Cleanup(s.failOver())
			}
		}
		require.ElementsMatch(t, want, got)
	})
}

func TestLongScanKeepsItsOrderAndItsTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -r 1 --partitions 8 --shards 2")
		s.shell("table create other -r 1")
		users := s.Connect().Table("users")
		const records = 600
		for i := range records {
			hashKey := [...][]byte{nil, fmt.Append(nil, i), fmt.Append(nil, i%7)}[i%3]
			require.NoError(t, users.Set(t.Context(), hashKey, fmt.Append(nil, i), make([]byte, i*i%(40<<10))))
		}
		// read runs a command, unless it is empty, after the first record.
		read := func(parts int, o client.ScanOptions, command string) (keys []string, _ error) {
			scanners, err := users.UnorderedScanners(t.Context(), parts, o)
			require.NoError(t, err)
			for _, scanner := range scanners {
				for row, err := range scanner.Rows(t.Context()) {
					if err != nil {
						return keys, err
					}
					keys = append(keys, string(row.SortKey))
					if len(keys) == 1 && command != "" {
						s.shell(command)
					}
				}
			}
			return keys, nil
		}
		want, err := read(1, client.ScanOptions{NoPrefetch: true}, "")
		require.NoError(t, err)
		require.Len(t, want, records)
		for i, command := range []string{"", "", "envs set replica.read_throttling 5*reject*0 --table users"} {
			got, err := read(3-i, client.ScanOptions{}, command)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
		got, err := read(1, client.ScanOptions{}, "table swap users other")
		require.ErrorIs(t, err, client.ErrTableReplaced)
		require.Equal(t, want[:len(got)], got)
	})
}

func TestQueryByIndexAsksEachServerOnce(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -r 1 --partitions 16 --shards 16")
		require.NoError(t, s.admin.CreateIndex(t.Context(), "users", admin.Index{Name: "by_n", Paths: []string{"n"}}))
		tr := &trial{scene: s}
		users := cluster.Connect(t, s.Metas(), tr.clientOptions()...).Table("users")
		for i := range 50 {
			require.NoError(t, users.Set(t.Context(), fmt.Append(nil, i), nil, fmt.Appendf(nil, `{"n":%d}`, i)))
		}
		requests := func(q client.Query, records int) int {
			tr.requests.Store(0)
			page, err := users.Query(t.Context(), q)
			require.NoError(t, err)
			require.Len(t, page.Records, records)
			return int(tr.requests.Load())
		}
		servers := len(s.Replicas())
		require.Equal(t, servers+1, requests(client.Query{Where: "n = 7"}, 1), "the first learns the size of a shard")
		require.Equal(t, servers, requests(client.Query{Where: "n = 7"}, 1))
		require.Equal(t, servers, requests(client.Query{Where: "n > 9", OrderBy: []string{"n desc"}}, 40))
	})
}

func TestDeleteByFilterWithEmptyHashKeys(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -r 1 --shards 4")
		users := s.Connect().Table("users")
		for i := range 20 {
			require.NoError(t, users.Set(t.Context(), nil, fmt.Append(nil, i), fmt.Append(nil, i)))
		}
		r, err := users.DeleteWhere(t.Context(), client.Query{Where: "$value > 0", Scan: true}, client.BulkOptions{})
		require.NoError(t, err)
		require.EqualValues(t, 19, r.Changed)
		require.Equal(t, contents{"/0": "0"}, s.drop("users"))
	})
}

// A swap fails only what is under way. A client that was idle still has the routing of the former table.
func TestIdleClientsBeginWithTheNewTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.fill("users", "a", "")
		s.fill("other", "b", "")
		var idle [4]*trial
		for i := range idle {
			idle[i] = &trial{scene: s, table: s.Connect().Table("users")}
			_, err := idle[i].batchGet()
			require.NoError(t, err)
		}
		s.shell("table swap users other")

		q := client.Query{Index: "by_n", Limit: 1}
		page, err := idle[0].table.Query(t.Context(), q)
		require.NoError(t, err)
		q.Cursor = page.Cursor
		output, err := queryPages(q)(idle[1])
		require.NoError(t, err)
		require.Len(t, idPattern.FindAllString(output, -1), all-1)

		first := idle[0].table.Scan([]byte("h"), client.Range{}, client.ScanOptions{})
		_, err = first.Next(t.Context())
		require.NoError(t, err)
		resumed, err := idle[2].table.ResumeScan(first.Cursor())
		require.NoError(t, err)
		row, err := resumed.Next(t.Context())
		require.NoError(t, err)
		require.Contains(t, string(row.Value), "b-11")

		_, err = idle[3].batchDel()
		require.NoError(t, err)
		require.Empty(t, s.drop("users"))
		require.Len(t, s.drop("other"), all)
	})
}
