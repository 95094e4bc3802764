package aerospike

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

func TestSetsWithSeparatorsInTheirNames(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	for _, set := range []string{"", "a/b", "a\tb", "a:b", "a;b"} {
		c.expect(aerospike.OK, add(set, 1, 1))
	}
	const figures = "objects=1:tombstones=0:data_used_bytes=64:sindexes=0:enable-index=false;"
	require.Equal(t, "ns=t:set=a/b:"+figures, c.counted("sets"), "the others would break the list")
	assert.Equal(t, figures, c.counted("sets/t/a/b"))
	require.Equal(t, "ok", follower.dial("root").ask("truncate:namespace=t;set=a\tb"))
	require.Len(t, c.numbers(scan("")), 4)
}

func TestEmptiedSetIsStillListed(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 1))
	c.expect(aerospike.OK, remove("s", 1))
	c.expect(aerospike.NotFound, remove("never", 1))
	const empty = "ns=t:set=s:objects=0:tombstones=0:data_used_bytes=0:sindexes=0:enable-index=false;"
	require.Equal(t, empty, c.counted("sets"))
}

func TestUserSeesTheCountsOfTheSetsThatTheUserMayRead(t *testing.T) {
	s, c := alone(t)
	c.fill(3)
	c.expect(aerospike.OK, add("other", 1, 1))
	figures := c.counted("sets/t/s")
	require.Regexp(t, "^objects=3:", figures)

	ada := s.dial("ada") // has rights only on the set s
	require.Equal(t, figures, ada.ask("sets/t/s"))
	require.Equal(t, "ns=t:set=s:"+figures, ada.ask("sets"))
	require.Equal(t, "ns=t:set=s:"+figures, ada.ask("sets/t"))
	for _, command := range []string{"sets/t/other", "sets/t/absent", "sets/t/"} {
		require.Regexp(t, "^"+refusedAnswer, ada.ask(command), command)
	}
	require.NotContains(t, ada.ask("namespace/t"), "objects=")

	dan := s.dial("dan") // may only write
	require.Empty(t, dan.ask("sets"))
	require.Regexp(t, "^"+refusedAnswer, dan.ask("sets/t/s"))
}
