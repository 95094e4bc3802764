package route

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// HeadOf returns the header of a forwarded request as the leader reads it.
func HeadOf(request []byte) (gate.Request, error) {
	var h requestHead
	_, err := h.decode(request, time.Now())
	return h.Request, err
}

func TestErrorsSurviveForwarding(t *testing.T) {
	for _, sent := range append([]error{gate.ErrStandby, gate.ErrQuota, errors.New("no class"), InDoubt(kv.ErrBusy)}, kv.Classes...) {
		sent = fmt.Errorf("%w: details", sent)
		_, got := new(Result).decode(load.Put, nil, appendError(nil, sent))
		require.EqualError(t, got, sent.Error())
		require.Equal(t, kv.Class(sent), kv.Class(got))
		for _, special := range []error{gate.ErrStandby, auth.ErrQuota} {
			require.Equal(t, errors.Is(sent, special), errors.Is(got, special))
		}
	}
}

// FuzzReply decodes any bytes as the reply to each kind of operation. Only a reply that starts with the
// number of an error may say that nothing was changed.
func FuzzReply(f *testing.F) {
	head := appendReplyHead(nil, kv.OK, 7)
	row := kv.RowEncoder{}.AppendRecord(nil, []byte("key"), &kv.Record{Value: []byte("value"), Version: 300})
	for _, rest := range [][]byte{nil, row, append([]byte{1, 0}, row...), kv.AppendOutcome([]byte{0}, &kv.Outcome{Got: make([]kv.Got, 2)})} {
		f.Add(append(head[:len(head):len(head)], rest...))
	}
	f.Add(appendError(nil, kv.ErrBusy))
	f.Fuzz(func(t *testing.T, reply []byte) {
		for _, op := range []load.Op{load.Get, load.Scan, load.Put} {
			for _, q := range []kv.Query{new(kv.Range), new(kv.Select), new(kv.Find)} {
				if _, err := new(Result).decode(op, q, reply); err != nil && (len(reply) == 0 || reply[0] == 0) {
					require.ErrorIs(t, err, kv.ErrTimeout)
				}
			}
		}
	})
}
