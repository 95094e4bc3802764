package aerospike

import (
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
)

// An aggregation reports errors to its client, which must not follow half a frame.
func TestNothingIsSentAfterAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sessionWith(1 << 20)
		_, s.nc = net.Pipe()
		began := time.Now()
		require.ErrorIs(t, s.sendValues([]udf.Value{{Data: make([]byte, frameBytes)}}, nil), os.ErrDeadlineExceeded)
		require.Equal(t, moveTimeout, time.Since(began))
		s.last(aerospike.FunctionFailed)
		require.ErrorIs(t, s.flush(), io.ErrClosedPipe)
	})
}

func TestProbeTellsAWaitingClientFromOneThatHasGone(t *testing.T) {
	for name, leave := range map[string]func(*session, net.Conn){
		"hangs up":     func(_ *session, nc net.Conn) { nc.Close() },
		"sends more":   func(_ *session, nc net.Conn) { _, _ = nc.Write([]byte{2}) },
		"server stops": func(s *session, _ net.Conn) { s.Stop() },
	} {
		synctest.Test(t, func(t *testing.T) {
			theirs, ours := net.Pipe()
			s := &session{nc: ours}
			require.False(t, s.abandoned())
			time.AfterFunc(time.Hour, func() { _, _ = theirs.Write([]byte{2}) })
			_, err := ours.Read(make([]byte, 1))
			require.NoError(t, err, "the probe has left its deadline behind")
			go leave(s, theirs)
			require.True(t, s.abandoned(), name)
		})
	}
}

func TestAggregationsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := offline()
		s.front.functions.init()
		for range 8 {
			require.True(t, s.front.functions.scans.acquire(time.Now().Add(1)))
		}
		s.aggregate(new(scan("s").naming("sum").Message))
		require.Equal(t, (&aerospike.Message{Info3: aerospike.Info3Last, Result: aerospike.Overload}).Frame(), s.out)
	})
}

func TestWhatScriptsSeeOfARecord(t *testing.T) {
	s, c := alone(t)
	require.NoError(t, s.putModule("m.lua", `
function facts(r)
  return table.concat({r.n, record.gen(r), record.setname(r), record.key(r), (record.ttl(r) + 5000) // 10000, bytes.get_string(record.digest(r), 1, 20)}, " ")
end
function each(s) return s:map(facts) end
function anonymize(r) record.drop_key(r) aerospike:update(r) end`))
	c.expect(aerospike.OK, add("s", 1, 3).with(aerospike.FieldUserKey, "\x03ada"))
	c.expect(aerospike.OK, add("s", 1, 4).living(50_000))
	want := map[string]string{"SUCCESS": "7 2 s ada 5 " + digestOf("s", 1)}
	require.Equal(t, want, binsOf(c.call(about("s", 1).calling("facts"))))
	values, _ := c.stream(scan("").naming("each"))
	require.Len(t, values, 1)
	require.Equal(t, want, binsOf(values[0]))

	c.expect(aerospike.OK, about("s", 1).calling("anonymize"))
	records, _ := c.stream(scan("s"))
	require.Nil(t, records[0].Fields.Get(aerospike.FieldUserKey))
}
