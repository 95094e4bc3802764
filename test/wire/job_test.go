package wire

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/skip"
)

// TestBackground: a write to all records of a set, which each server does for its own.
func TestBackground(t *testing.T) {
	skip.IfShort(t)
	c, _ := startBins(t, 3, 4)
	conns := dialAll(t, c)
	const records = 200
	for i := range records {
		require.Equal(t, aerospike.OK, conns[i%3].Add("test", "few", digest(i), uint64(i)))
	}
	require.Equal(t, aerospike.OK, conns[0].Add("test", "others", digest(records), 0))
	begin := func(id uint64, op, particle byte, value []byte) {
		fields := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte("test"))
		fields = aerospike.AppendField(fields, aerospike.FieldSet, []byte("few"))
		fields = aerospike.AppendField(fields, aerospike.FieldQueryID, binary.BigEndian.AppendUint64(nil, id))
		for _, conn := range conns {
			answer := conn.Call(aerospike.Message{Info2: aerospike.Info2Write, FieldCount: 3, OpCount: 1}, fields, aerospike.AppendOp(nil, op, particle, "n", value))
			require.Equal(t, aerospike.OK, answer[0].Result)
		}
	}
	ended := func(id string) (answers []string) {
		for _, conn := range conns {
			c.Eventually("the end of the job", func() error {
				answer := conn.Ask("query-show:id=" + id)
				if strings.Contains(answer, "status=active") {
					return errors.New(answer)
				}
				answers = append(answers, answer)
				return nil
			})
		}
		return answers
	}
	begin(1, bins.OpAdd, bins.ParticleInteger, binary.BigEndian.AppendUint64(nil, 1000))
	for _, answer := range ended("1") {
		require.Contains(t, answer, "status=done(ok)")
	}
	for i := range records {
		n, result := conns[0].Number("test", "few", digest(i))
		require.Equal(t, aerospike.OK, result)
		require.EqualValues(t, i+1000, n, "once")
	}
	n, _ := conns[0].Number("test", "others", digest(records))
	require.Zero(t, n)

	begin(2, bins.OpAppend, bins.ParticleString, []byte("x")) // to numbers
	require.Regexp(t, `status=done\(ok\)\S*recs-succeeded=0:recs-failed=[1-9]`, strings.Join(ended("2"), " "))
	require.Contains(t, conns[0].Ask("query-abort:id=2"), "not active")
}
