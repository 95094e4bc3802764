package aerospike

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

func TestGetDoesNotAllocate(t *testing.T) {
	stored, _, _ := bins.Apply(nil, []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "name", Value: []byte("Ada")}}, bins.Env{})
	rec := kv.Record{Value: (&row.Row{Generation: 1, Bins: stored}).AppendTo(nil)}
	c := command{ops: []bins.Op{{Code: bins.OpRead}}}
	c.session = offline()
	require.Zero(t, testing.AllocsPerRun(100, func() { c.Found(kv.OK, &rec, 0) }))
	m, _, err := aerospike.ParseMessage(c.answer)
	require.NoError(t, err)
	require.Equal(t, aerospike.AppendOp(nil, bins.OpRead, bins.ParticleString, "name", []byte("Ada")), m.Ops)
}

// Clients repeat after 9 and 18, and are in doubt after 9 only. The server repeats what another may do.
func TestWhatBecomesOfEachRefusal(t *testing.T) {
	for refusal, want := range map[error]uint8{
		kv.ErrNotLeader: 0, kv.ErrForeign: 0, kv.ErrUnknown: 0,
		kv.ErrTimeout: 9, route.InDoubt(kv.ErrNotLeader): 9, kv.ErrBusy: 18, errors.Join(kv.ErrBusy, auth.ErrQuota): 83,
		kv.ErrDenied: 10, gate.ErrStandby: 10, kv.ErrForbidden: 81, kv.ErrNoSpace: 8, kv.ErrTooLarge: 13, kv.ErrInvalid: 4, io.EOF: 1,
	} {
		c := new(command)
		c.Refuse(fmt.Errorf("shard 1.2: %w", refusal))
		assert.Equal(t, want == 0, len(unanswered([]*command{c})) == 1, refusal)
		assert.Equal(t, cmp.Or(want, 9), c.result(), refusal)
	}
}

func TestFailedReadIsNeitherFoundNorAbsent(t *testing.T) {
	for status, want := range map[kv.Status]uint8{kv.Corrupt: 1, kv.Unreadable: 1, kv.Closing: 9} {
		reads := offline().parsed(get("s", 1), get("s", 1).flags(0, 0, 0, aerospike.Info4Verify).in(aerospike.Txn{Version: 1}))
		reads[0].Found(status, new(kv.Record), 0)
		reads[1].Rows(kv.Rows{Status: status})
		require.Equal(t, []uint8{want, want}, []uint8{reads[0].result(), reads[1].result()})
	}
}

func TestExpiryCountsFrom2010(t *testing.T) {
	at := time.Date(2031, 5, 6, 7, 8, 9, 0, time.UTC)
	since := func(year int) uint32 { return uint32(at.Sub(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)).Seconds()) }
	require.Equal(t, since(2010), expiryOf(since(2016)))
	require.EqualValues(t, 60, secondsLeft(since(2010), at.Add(-time.Minute)))
	require.EqualValues(t, 1, secondsLeft(since(2010), at.Add(time.Minute)), "0 would mean never")
	require.Zero(t, secondsLeft(expiryOf(0), at))
}

func TestMoreResultsThanAByteCounts(t *testing.T) {
	_, c := alone(t)
	write, read := about("s", 1).flags(0, aerospike.Info2Write|aerospike.Info2RespondAllOps, 0, 0), about("s", 1).flags(aerospike.Info1Read, 0, 0, 0)
	for i := range 300 {
		write, read = write.op(bins.OpWrite, bins.ParticleInteger, fmt.Sprint(i), u64(i)), read.op(bins.OpRead, 0, fmt.Sprint(i), "")
	}
	for _, m := range []request{write, read, get("s", 1), scan("s")} {
		require.Len(t, binsOf(c.call(m)), 300)
	}
}
