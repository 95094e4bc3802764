package released

import (
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/release"
)

// readings describes the table of that name, which uses the features that release level 15 adds to the records model.
type readings struct {
	Changed  time.Time // the last round of writes began after this time
	Records  []string
	Versions []string
	Extended []string // the records of its restored copy, whose TTLs were extended
}

const readingsDatabase = 10

// createReadings returns nil unless the build has those features.
func (s *site) createReadings() *readings {
	if !release.Times.In(int32(s.level())) {
		return nil
	}
	s.shell(fmt.Sprintf("create readings -p 2 -e storage.shards=1,changes.keep=%.0f,default_ttl=%.0f,redis.database=%d",
		forever.Seconds(), tenYears.Seconds(), readingsDatabase))
	s.shell(`use readings
		index create readings by_time 'time(at)'
		set a 1 '{"at":"2031-03-02T12:00:00+02:00","c":20}'
		set a 2 '{"at":"2031-03-02 10:30Z","c":21}' never
		set b 1 '{"at":"2031-03-02T04:00:00.5-05:00","c":1}'
		set b 2 '{"at":"2031-03-03","c":2}'
		set c 1 '{"at":"2031-03-01","c":-99}'`)
	return new(readings)
}

// changeReadings follows the backup, so that a killed fixture has these writes only in its raft log.
func (s *site) changeReadings(c *client.Client, want *readings) {
	s.shell("backup restore file:nightly readings --as extended -r 1 --extend_ttl 30d --wait")
	want.Changed = time.Now()
	s.shell(`use readings
		update readings --where 'at >= "2031-03-02T09:00Z"' --set 'f = c * 9 / 5 + 32 rename c to celsius'
		delete readings --where 'time(at, "day") = "2031-03-01"' --yes
		update a 1 --set '$expires = time(at) + 3650d'
		update b 1 --remove '$expires'
		update b 2 --set 'at = time(at) - 13h'
		incr visits all --create_ttl never`)
	s.redis(readingsDatabase, "MULTI", "HINCRBY visits all 1", "HINCRBY visits today 1", "EXEC")
	want.Records, want.Versions = s.records(c, "readings"), s.versions(c, "readings")
	want.Extended = s.records(c, "extended")
}

func (s *site) checkReadings(c *client.Client, want expected) {
	require.Equal(s.t, want.Readings.Records, s.records(c, "readings"))
	require.Equal(s.t, want.Readings.Versions, s.versions(c, "readings"))
	require.Equal(s.t, want.Readings.Extended, s.records(c, "extended"))

	table := c.Table("readings")
	const timed = `time(at) > "2031-01-01"`
	find := func(q client.Query) string {
		var keys []string
		for r, err := range table.QueryAll(s.t.Context(), q) {
			require.NoError(s.t, err)
			keys = append(keys, string(r.HashKey)+string(r.SortKey))
		}
		return strings.Join(keys, " ")
	}
	require.Equal(s.t, "b1 a1 a2 b2", find(client.Query{Index: "by_time", Where: timed}))
	require.Equal(s.t, "b1 a2", find(client.Query{Index: "by_time", Where: timed + " and $expires is null"}))
	require.Equal(s.t, "a2", find(client.Query{HashKey: []byte("a"), Where: "f = 69.8", FirstPerHashKey: true}))

	// The first change after that time is from the update by filter.
	start := client.StartAt(want.Readings.Changed)
	require.Contains(s.t, s.shell(fmt.Sprint("changes readings -n 1 --start ", start)), "celsius")

	s.shell(`use readings; update b 1 --set 'at = time(at) + 1d'`)
	require.Equal(s.t, "a1 a2 b2 b1", find(client.Query{Index: "by_time", Where: timed}))
	changed, err := table.GetRecord(s.t.Context(), []byte("b"), []byte("1"))
	require.NoError(s.t, err)
	require.Greater(s.t, changed.Version, uint64(1<<48), "the table has kept its base")
}
