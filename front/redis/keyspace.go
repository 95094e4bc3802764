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

// Shards keep no count of keys. But keys are spread evenly over the slots, so those of the first slots tell how
// many there are. Many clients send INFO when they connect, so the sample is taken in the background.
const (
	// sampledKeys gives an error of about 3 %. A table with fewer keys is counted exactly.
	sampledKeys = 1000
	// keyspaceLife is the age up to which an estimate is used, unless a client asks for that section by name.
	keyspaceLife = time.Second
	// keyspaceWait is how long INFO waits for a new estimate before it takes the last one.
	keyspaceWait = 250 * time.Millisecond
	// keyspaceRest is the ratio of the pause after a slower estimate to its duration.
	keyspaceRest = 20
)

// keyspace is the estimates for all databases that could be read.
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

// numberOf returns the database number of a table, if it has one.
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

// keyspaceLines describes the databases that have keys and that the caller may read.
func (s *session) keyspaceLines(maxAge time.Duration) (lines []string) {
	value := &s.front.keyspace
	if took := value.Last().took; took > keyspaceWait {
		value.Peek(keyspaceRest * took)
	} else {
		ctx, cancel := context.WithTimeout(context.Background(), keyspaceWait)
		defer cancel()
		_, _ = value.Fresh(ctx, maxAge) // after a failure the last one is used
	}
	for _, d := range value.Last().databases {
		if d.keys > 0 && s.guard.May(s.who, acl.Read, d.table) == nil {
			lines = append(lines, fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=%d", d.number, d.keys, d.expiring, d.meanTTLMS))
		}
	}
	return lines
}

// databaseCount is above the number of each database that the caller may know of. Tools visit all numbers below
// it, and expect at least Redis's default.
func (s *session) databaseCount() int {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	count := 16
	tables, _ := s.front.o.Router.AllTables(ctx) // without the meta servers, the default is the best answer
	for _, t := range tables {
		if n, ok := numberOf(t); ok && s.guard.May(s.who, 0, t.Name) == nil {
			count = max(count, n+1)
		}
	}
	return count
}
