package aerospike

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func TestTruncateThroughAFollower(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	c.fill(10)
	c.expect(aerospike.OK, add("other", 1, 50))
	require.Equal(t, "ok", c.ask("truncate:namespace=t;set=s;lut=1500000000000000000"))
	for _, lut := range []any{"soon", -1, time.Now().Add(time.Hour).UnixNano()} {
		require.Regexp(t, "^ERROR:4:", c.ask(fmt.Sprint("truncate:namespace=t;set=s;lut=", lut)))
	}
	require.Regexp(t, "^ns=t:set=other:objects=1:[^;]*;ns=t:set=s:objects=10:[^;]*;$", leader.dial("bob").counted("sets"))

	require.Equal(t, "ok", follower.dial("ada").ask("truncate:namespace=t;set=s"))
	c.expect(aerospike.OK, add("s", 3, 1))
	require.ElementsMatch(t, []int{1, 50}, c.numbers(scan("")))
	require.Equal(t, "ok", c.ask("truncate-namespace:namespace=t"))
	require.Empty(t, c.numbers(scan("")))
}

func TestTruncateStaysWithinTheRights(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	c.expect(aerospike.OK, add("secret", 1, 1))
	for _, try := range [][2]string{
		{"bob", "truncate:namespace=t"},
		{"ada", "truncate:namespace=t"},
		{"bob", "truncate-namespace:namespace=t"},
		{"ada", "truncate-namespace:namespace=t"},
		{"ada", "truncate-namespace:namespace=t;set=s"},
		{"ada", "truncate:namespace=t;set=secret"},
		{"ada", "truncate:namespace=t;set=s;set=secret"},
		{"ada", truncateHere + ":namespace=t;before=0"},
		{"eve", "truncate/other:namespace=t"},
		{"eve", "truncate/other;namespace=t"}, // one name here, two in a command to the leader
	} {
		follower.dial(try[0]).ask(try[1])
		c.expect(aerospike.OK, get("secret", 1), try)
	}
}

func TestTruncateIsDoneWhenAllSlotsAre(t *testing.T) {
	var c covered
	for _, answer := range []string{"", nowhere, "ERROR:4:x", "0-65537", "9-3", "0-100,50-32768", "32769-65536"} {
		c.add(answer)
		require.False(t, c.has(key.AllSlots), answer)
	}
	require.Equal(t, "0-32768,32769-65536", c.String())
	c.add("32768-32769")
	require.True(t, c.has(key.AllSlots))
}

// The server itself has nothing of the namespace. Each peer gives its answers in turn, and keeps to the last.
func TestTruncateAsksUntilEveryShardIsDone(t *testing.T) {
	node, _ := alone(t)
	const low, high = "0-32768", "32768-65536"
	for name, tc := range map[string]struct {
		first, third []string
		want         string
	}{
		"two leaders":          {[]string{low}, []string{high}, "^ok$"},
		"an election":          {[]string{low, ""}, []string{"", "", high}, "^ok$"},
		"no such namespace":    {[]string{nowhere}, []string{nowhere}, "^ok$"},
		"a frozen follower":    {[]string{low + "," + high}, []string{silence}, "^ok$"},
		"no leader":            {[]string{low}, []string{""}, "^ERROR:9:"},
		"one half twice":       {[]string{low}, []string{low}, "^ERROR:9:"},
		"its server is frozen": {[]string{nowhere}, []string{silence}, "^ERROR:9:"},
		"its server is dead":   {[]string{nowhere}, nil, "^ERROR:9:"},
		"its server vanishes":  {[]string{low, nowhere}, []string{nowhere}, "^ERROR:9:"},
	} {
		withPeers(t, func(t *testing.T, p *fakePeers) {
			p.o.Gate = node.Gate
			time.Sleep(time.Until(time.Unix(1_600_000_000, 0))) // the simulated clock begins in 2000
			for address, answers := range map[string][]string{"1": tc.first, "3": tc.third} {
				if answers == nil {
					continue
				}
				var n atomic.Int32
				p.restart(address, func(command string) string {
					if command == "node" {
						return address
					}
					assert.Regexp(t, "^"+truncateHere+":namespace=u;set=s;before=1500000000006;done=", command)
					if name == "an election" && n.Load() > 0 {
						assert.Equal(t, low, parseQuestion(command).keys["done"])
					}
					return answers[min(int(n.Add(1)), len(answers))-1]
				})
			}
			s, began := &session{front: p.Front, who: auth.Server}, time.Now()
			assert.Regexp(t, tc.want, s.truncate(nil, new(parseQuestion("truncate:ns=u;set=s;lut=1500000000005999999"))), name)
			assert.LessOrEqual(t, time.Since(began), truncateTimeout+lookAgain)
		})
	}
}

func TestTimeOfATruncationIsInclusive(t *testing.T) {
	const ms = 1_500_000_000_000
	now := time.UnixMilli(ms + 9)
	for ns, want := range map[int64]uint64{1: 1, 4999999: 5, 5000000: 6, 9000000: 10} {
		got, err := beforeMS(fmt.Sprint(ms*1_000_000+ns), now)
		require.NoError(t, err)
		require.Equal(t, ms+want, got, ns)
	}
	_, err := beforeMS(fmt.Sprint(ms*1_000_000+9000001), now)
	require.EqualError(t, err, "would truncate in the future")
}

func TestTruncatedRecordsAreGoneForAllReaders(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.fill(6)
	s.createIndex()
	require.NoError(t, s.changeRules(auth.Change{Do: auth.DoGrant, User: "fay", Role: "truncate", Tables: "t", Part: "s"}))
	require.Equal(t, "ok", s.dial("fay").ask("truncate:namespace=t;set=s"), "without the right to write")
	require.Equal(t, []uint8{2, 2, 2, 0}, results(c.stream(batch(get("s", 1), get("s", 2).in(aerospike.Txn{ID: 1}), remove("s", 3)))))
	require.Empty(t, c.numbers(between(0, 9)))
	require.Contains(t, c.counted("sets"), "set=s:objects=0:")
	require.Equal(t, 1, number(c.call(about("s", 4).calling("count"))))
	require.EqualValues(t, 1, c.call(add("s", 5, 2).flags(0, aerospike.Info2CreateOnly, 0, 0)).Generation)
	require.ElementsMatch(t, []int{1, 2}, c.numbers(between(0, 9)))
}

func TestRefusedTruncationSaysWhy(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(3)
	leader.Set(setting.DenyClients, "timeout*write")
	for _, s := range []*server{leader, follower} {
		require.Regexp(t, "^ERROR:10:", s.dial("root").ask("truncate-namespace:namespace=t"))
	}
	require.ElementsMatch(t, all, leader.dial("root").numbers(scan("s")))
}

// Another round, for a shard that had no leader, must spare what was written to the others meanwhile.
func TestTruncationIsNotRepeatedWhereItIsDone(t *testing.T) {
	s, c := alone(t)
	kept := slices.DeleteFunc(c.fill(20), func(i int) bool {
		return aerospike.PartitionOf([]byte(digestOf("s", i))) >= aerospike.Partitions/2
	})
	require.Equal(t, "32768-65536", s.dial(gatetest.Server).ask(truncateHere+":namespace=t;set=s;before=0;done=0-16384,16384-40000"))
	require.ElementsMatch(t, kept, c.numbers(scan("s")))
}

// An order from another server that is not understood must not fall back to deleting everything.
func TestOrderToTruncateNeedsItsTime(t *testing.T) {
	s, c := alone(t)
	all, peer := c.fill(2), s.dial(gatetest.Server)
	for _, before := range []string{"", ";before=", ";before=-1", ";before=now", ";before=18446744073709551616"} {
		require.Regexp(t, "^ERROR:4:", peer.ask(truncateHere+":namespace=t;set=s"+before), before)
	}
	require.Regexp(t, "^ERROR:4:", peer.ask(truncateHere+":namespace=t;before=0"), "nor without its set")
	require.ElementsMatch(t, all, c.numbers(scan("s")))
}
