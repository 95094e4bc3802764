package redis

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// Shards do not count their keys, so the key counts in INFO are estimated. Keys are spread evenly over the
// slots, so a sample of the first slots can be extrapolated to the whole table. Many clients send INFO
// whenever they connect, so the sample is taken in the background.
const (
	// sampledKeys is the sample size, which gives an error of about 3 %. A table with fewer keys is counted
	// exactly.
	sampledKeys = 1000
	// keyspaceLife is how long an estimate is cached. A client that explicitly requests the keyspace section
	// gets a fresh estimate.
	keyspaceLife = time.Second
	// keyspaceWait is how long INFO waits for a new estimate before it falls back to the previous one.
	keyspaceWait = 250 * time.Millisecond
	// An estimate that takes longer than keyspaceWait is followed by a pause of keyspaceRest times its
	// duration.
	keyspaceRest = 20
)

// keyspace holds the estimated sizes of all databases that could be read.
type keyspace struct {
	databases []databaseSize
	took      time.Duration
}

type databaseSize struct {
	number         int
	table          string
	keys, expiring int64
	meanTTLMS      int64
}

// numberOf returns the Redis database number of a table. It returns false if the table has none or has been
// dropped.
func numberOf(t *route.Description) (int, bool) {
	n, err := strconv.Atoi(t.Envs[setting.RedisDatabase])
	return n, err == nil && !t.Dropped
}

func (f *Front) estimateKeyspace() (k keyspace, err error) {
	began := time.Now()
	tables, err := f.o.Router.AllTables(context.Background())
	for _, t := range tables {
		if number, ok := numberOf(t); ok {
			if size, ok := f.estimate(number, t.Name); ok {
				k.databases = append(k.databases, size)
			}
		}
	}
	slices.SortFunc(k.databases, func(a, b databaseSize) int { return cmp.Compare(a.number, b.number) })
	k.took = time.Since(began)
	return k, err
}

func (f *Front) estimate(number int, table string) (size databaseSize, ok bool) {
	reader := &session{front: f, guard: f.o.Gate.Guard(), who: auth.Server, peer: f.o.Self, database: strconv.Itoa(number)}
	var keys, expiring, seconds, slot uint64
	now := uint32(f.o.Now().Unix() - key.EpochUnix)
	for next, err := range reader.pages(0, func() int { return int(sampledKeys - keys) }, func(k listedKey) {
		if keys++; k.expire != 0 {
			expiring, seconds = expiring+1, seconds+uint64(max(k.expire, now)-now)
		}
	}) {
		if err != "" {
			return size, false
		}
		if slot = next; keys >= sampledKeys {
			break
		}
	}
	scaled := func(n uint64) int64 { return int64(math.Round(float64(n) * key.SlotCount / float64(slot))) }
	return databaseSize{number, table, scaled(keys), scaled(expiring), int64(1000 * seconds / max(expiring, 1))}, true
}

// keyspaceLines returns the lines of INFO's keyspace section: one for each non-empty database that the caller
// is allowed to read.
func (s *session) keyspaceLines(maxAge time.Duration) (lines []string) {
	value := &s.front.keyspace
	if took := value.Last().took; took > keyspaceWait {
		value.Peek(keyspaceRest * took)
	} else {
		ctx, cancel := context.WithTimeout(context.Background(), keyspaceWait)
		defer cancel()
		_, _ = value.Fresh(ctx, maxAge) // on error, use the previous estimate
	}
	for _, d := range value.Last().databases {
		if d.keys > 0 && s.guard.May(s.who, acl.Read, d.table) == nil {
			lines = append(lines, fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=%d", d.number, d.keys, d.expiring, d.meanTTLMS))
		}
	}
	return lines
}

// databaseCount returns the value of the "databases" setting, which is greater than every database number
// that the caller is allowed to see. Tools iterate over all numbers below it, and expect at least Redis's
// default of 16.
func (s *session) databaseCount() int {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	count := 16
	tables, _ := s.front.o.Router.AllTables(ctx) // if the meta servers are unavailable, return the default
	for _, t := range tables {
		if n, ok := numberOf(t); ok && s.guard.May(s.who, 0, t.Name) == nil {
			count = max(count, n+1)
		}
	}
	return count
}
