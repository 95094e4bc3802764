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
