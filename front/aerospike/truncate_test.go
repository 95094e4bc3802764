package aerospike

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

func TestTruncateThroughAFollower(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	c.fill(10)
	c.expect(aerospike.OK, add("other", 1, 50))
	require.Equal(t, "ok", c.ask("truncate:namespace=t;set=s;lut=1000000000"))
	for _, lut := range []any{"soon", -1, time.Now().Add(time.Hour).UnixNano()} {
		require.Regexp(t, "^ERROR:4:", c.ask(fmt.Sprint("truncate:namespace=t;lut=", lut)))
	}
	require.Equal(t, "ns=t:set=other:objects=1:tombstones=0;ns=t:set=s:objects=10:tombstones=0;", leader.dial("bob").ask("sets"))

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
		require.False(t, c.all(), answer)
	}
	c.add("32768-32769")
	require.True(t, c.all())
}
