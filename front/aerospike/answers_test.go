package aerospike

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/replica/host"
)

func TestRangeFindsARecordOnceAmongItsElements(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, about("s", 1).flags(0, aerospike.Info2Write, 0, 0).op(bins.OpWrite, bins.ParticleList, "n", "\x93\x0a\x0b\x0c"))
	require.Equal(t, "ok", c.ask(createN+";indextype=list"))
	s.Await("the index", func() bool { s.Host.Poke(); return strings.Contains(c.ask("sindex/t/by_n"), "load_pct=100;") })
	query := func(from, to int) request { return between(from, to).with(aerospike.FieldIndexType, "\x01") }
	for _, bounds := range [][2]int{{0, 99}, {11, 99}, {12, 12}} {
		records, result := c.stream(query(bounds[0], bounds[1]))
		require.Zero(t, result)
		require.Len(t, records, 1, bounds)

		resumed := query(bounds[0], bounds[1]).with(aerospike.FieldPartitions, "").with(aerospike.FieldDigests, digestOf("s", 1)).
			with(aerospike.FieldResumeValues, string(records[0].Fields.Get(aerospike.FieldResumeValues)))
		records, result = c.stream(resumed)
		require.Zero(t, result)
		require.Empty(t, records, "the next page")
	}
}

func TestAggregationKnowsTheLastUpdate(t *testing.T) {
	leader, follower := pair(t)
	const source = `function f(s) return s:map(function(r) return record.last_update_time(r) end) end`
	require.NoError(t, follower.putModule("m.lua", source))
	began := time.Now().Add(-time.Minute)
	leader.dial("root").fill(1)
	answers, result := follower.dial("root").stream(scan("s").naming("f"))
	require.Zero(t, result)
	require.WithinRange(t, time.UnixMilli(int64(number(answers[0]))+aerospike.ExpiryEpochUnix*1000), began, time.Now().Add(time.Minute))
}

func TestSketchOfLevel0LeavesWithoutItsCount(t *testing.T) {
	s, c := alone(t)
	ops := aerospike.AppendOp(nil, bins.OpHLLModify, bins.ParticleBytes, "h", []byte("\x93\x01\x91\x01\x04"))
	atLevel0 := &kv.Operate{Key: appendStored(nil, []byte(digestOf("s", 1))), Set: []byte("s"), Ops: ops}
	written := make(chan error, 1)
	s.Host.Each(func(_, _ int32, r *host.Replica) { // the front would select the current rules
		if r.Slots().Owns(atLevel0.Key) {
			r.Write(atLevel0, func(_ kv.Outcome, err error) { written <- err })
		}
	})
	require.NoError(t, <-written)
	scanned, _ := c.stream(scan("s"))
	named := about("s", 1).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "h", "")
	for _, m := range []aerospike.Message{c.call(get("s", 1)), c.call(named), scanned[0]} {
		require.Zero(t, binary.LittleEndian.Uint64([]byte(binsOf(m)["h"][3:])))
	}
}

func TestRequestsThatAreRefusedAsAWhole(t *testing.T) {
	_, c := alone(t)
	c.fill(1)
	c.expect(aerospike.Parameter, about("s", 0).flags(aerospike.Info1Read, 0, 0, 0), "a read of no bins")
	c.expect(aerospike.NotFound, about("s", 9).flags(aerospike.Info1Read, 0, 0, 0))
	require.Equal(t, []uint8{aerospike.Parameter}, results(c.stream(batch(get("s", 0), get("s", 1)).with(aerospike.FieldFilter, "\x01"))))
}

func TestSyntaxErrorHasItsPlaceOnlyOnce(t *testing.T) {
	_, c := alone(t)
	answer := c.ask("udf-put:filename=a.lua;content=" + encoded("\nx = = 1"))
	require.Equal(t, "error=compile_error;file=a.lua;line=2;message="+encoded("unexpected symbol near '='"), answer)
}

func TestTLSNameOfAPeer(t *testing.T) {
	for _, tc := range [][3]string{ // address, DNS names, result
		{"10.0.0.1:3000", "", "n1"},
		{"10.0.0.1:3000", "db.example n1", "n1"},
		{"10.0.0.1:3000", "*.example db.example", "db.example"},
		{"a.example:3000", "n1 *.example", "a.example"},
	} {
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: "n1"}, DNSNames: strings.Fields(tc[1]), IPAddresses: []net.IP{net.ParseIP("10.0.0.1")}}
		require.Equal(t, tc[2], tlsNameOf(cert, tc[0]), tc)
	}
	names := map[string]string{"a:1": "n1"}
	text := (&view{peersGeneration: 1}).peersText([]Peer{{1, "a:1"}, {2, "b:2"}}, func(address string) string { return names[address] })
	require.Equal(t, "0,3000,[[1,n1,[a:1]]]", text, "no client could connect to the other")
}
