package aerospike

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	background "github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/setcount"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestCountsFollowWritesWithoutARecount(t *testing.T) {
	skip.IfShort(t)
	s, c := alone(t)
	c.fill(20)
	require.Equal(t, "20", c.counted("objects"))
	s.Host.Jobs().SetLimit(background.Recount, 0)

	objects := regexp.MustCompile(`set=(\w+):objects=(\d+)`)
	expect := func(want string) {
		t.Helper()
		var got string
		for _, m := range objects.FindAllStringSubmatch(c.ask("sets"), -1) {
			got += fmt.Sprintf("%s=%s ", m[1], m[2])
		}
		require.Equal(t, want, got)
	}
	for i := range 3 {
		c.expect(aerospike.OK, add("few", i, 1))
		c.expect(aerospike.OK, add("few", i, 1))
	}
	c.expect(aerospike.OK, remove("s", 1))
	c.expect(aerospike.NotFound, remove("s", 1))
	expect("few=3 s=19 ")
	require.Equal(t, setcount.Exact, s.Inventory.CountAccuracies()[gatetest.Table])

	require.Equal(t, "ok", c.ask("truncate:namespace=t;set=few"))
	expect("few=0 s=19 ")
	c.expect(aerospike.OK, add("few", 0, 1)) // replaces a truncated record
	expect("few=1 s=19 ")
	followed := c.ask("sets")
	s.Host.Jobs().SetLimit(background.Recount, 1)
	require.Equal(t, followed, c.counted("sets"), "a recount finds the same, also in bytes")
	paced := func(s background.Status) bool { return s.Kind == "recount" && s.Bytes > 0 }
	require.True(t, slices.ContainsFunc(s.Host.Jobs().Status(), paced), "the scan is charged to the budget")

	require.Equal(t, "ok", c.ask("truncate-namespace:namespace=t"))
	expect("few=0 s=0 ")
}

func TestSetIndexWithoutAName(t *testing.T) {
	_, c := alone(t)
	const enable = "set-config:context=namespace;id=t;set=s;enable-index="
	expect := func(command, answer, enabled string) {
		t.Helper()
		require.Regexp(t, answer, c.ask(command))
		require.Contains(t, c.counted("sets/t/s"), ":enable-index="+enabled+";")
	}
	expect(enable+"yes", "^ERROR:4:", "false")
	expect(enable+"true", "^ok$", "true")
	expect(enable+"true", "^ok$", "true")
	require.Empty(t, c.ask("sindex-list"))
	expect(enable+"false", "^ok$", "false")
	expect(enable+"true", "^ok$", "true")
	expect("sindex-create:namespace=t;set=s;indexname=all;indextype=set", "^ok$", "true")
	expect(enable+"false", "^ERROR:4:", "true")
	expect("sindex-delete:namespace=t;indexname=all", "^ok$", "false")
}
