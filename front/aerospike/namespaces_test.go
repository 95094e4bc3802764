package aerospike

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

func TestAServerKnowsANamespaceOfWhichItHoldsNothing(t *testing.T) {
	s, c := alone(t)
	require.Equal(t, "ok", c.ask("sindex-create:namespace=t;set=s;indexname=i;bin=n;type=numeric"))
	s.Set("default_ttl", "60")
	s.Drain()
	_, err := s.catalog.Fresh(t.Context(), 0) // so that no answer depends on catalogWait
	require.NoError(t, err)
	for command, want := range map[string]string{
		"namespaces":                        "^t$",
		"namespace/t":                       ";objects=0;.*;default-ttl=60;strong-consistency=true;",
		"get-config:context=namespace;id=t": "^replication-factor=3;default-ttl=60;",
		"histogram:namespace=t;type=ttl":    "^units=seconds:.*buckets=0,0,",
		"sindex-list":                       "^ns=t:indexname=i:set=s:bin=n:",
		"sindex":                            "^ns=t:indexname=i:",
		"sets/t":                            "^ns=t:set=s:objects=0:.*sindexes=1:.*;$",
		"partition-info":                    ";t:0:A:3:-1:",
		"namespace/none":                    "^type=unknown$",
	} {
		require.Regexp(t, want, c.ask(command), command)
	}
	eve := s.dial("eve")
	require.Empty(t, eve.ask("namespaces"))
	require.Equal(t, "type=unknown", eve.ask("namespace/t"))
}

func TestRecordsMayBeAsLargeAsTheTableAllows(t *testing.T) {
	skip.IfShort(t)
	s, c := alone(t)
	writing := func(kind byte, size int) request {
		return about("s", 1).flags(0, aerospike.Info2Write, 0, 0).op(kind, bins.ParticleString, "b", strings.Repeat("v", size))
	}
	c.expect(aerospike.OK, writing(bins.OpWrite, 600_000))
	c.expect(bins.TooBig, writing(bins.OpAppend, 600_000))

	const change = "set-config:context=namespace;id=t;max-record-size="
	for _, size := range []string{"9M", "1000", "", "x"} {
		require.Contains(t, c.ask(change+size), "ERROR:4:")
	}
	require.Equal(t, "ok", c.ask(change+"5M"))
	require.Contains(t, c.ask("namespace/t"), ";max-record-size=5242880;")
	for range 4 {
		c.expect(aerospike.OK, writing(bins.OpAppend, 1_000_000))
	}
	c.expect(bins.TooBig, writing(bins.OpAppend, 1_000_000))

	s.Set(setting.MaxValueSize, "1MB")
	read := about("s", 1).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "b", "")
	require.Len(t, binsOf(c.call(read))["b"], 4_600_000, "what has been written can be read")
	c.expect(bins.TooBig, writing(bins.OpAppend, 1))
	c.expect(aerospike.OK, writing(bins.OpWrite, 1))
}
