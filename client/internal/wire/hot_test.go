package wire

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
)

// laterFields has a field of every flat type of Thrift, as a later release might add them.
const laterFields = "\x02\x00\x50\x01" + "\x03\x00\x51\x01" + "\x04\x00\x5212345678" + "\x06\x00\x5312" +
	"\x08\x00\x541234" + "\x0a\x00\x5512345678" + "\x0b\x00\x56\x00\x00\x00\x02ab"

// decoders pairs each decoder with a reply, and with what it must find there. All have the status 7.
var decoders = []struct {
	reply  frame.Message
	want   string
	decode func(body []byte) (string, error)
}{
	{&rrdb.ReadResponse{Error: 7, Value: blob("value")}, "7 value", func(body []byte) (string, error) {
		status, value, err := DecodeValue(body)
		return fmt.Sprintf("%d %s", status, value), err
	}},
	{&rrdb.IncrResponse{Error: 7, NewValue_: math.MinInt64 + 1}, "7 -9223372036854775807", number},
	{&rrdb.TTLResponse{Error: 7, TTLSeconds: -1}, "7 -1", number},
	{&rrdb.CheckAndMutateResponse{Error: 7, CheckValueExist: true, CheckValue: blob("v")}, "{7 false true [118]}", func(body []byte) (string, error) {
		c, err := DecodeCheck(body)
		return fmt.Sprint(c), err
	}},
	{&rrdb.ScanResponse{Error: 7, ContextID: 5, Kvs: []*rrdb.KeyValue{{Key: blob("k"), Value: blob("v")}}}, `{7 5 0} ["k"="v"]`, func(body []byte) (string, error) {
		list, rows, err := readRows(body)
		return fmt.Sprintf("{%d %d %d%s} %v", rows.Status, rows.Context, rows.EndSlot, rows.Extent, list), err
	}},
	{&rrdb.BatchGetResponse{Error: 7, Data: []*rrdb.FullData{{HashKey: blob("h"), SortKey: blob("s"), Value: blob("v")}}}, "7 [{h s v}]", func(body []byte) (string, error) {
		status, found, err := DecodeFound(body)
		return fmt.Sprintf("%d %s", status, found), err
	}},
}

func blob(s string) *base.Blob { return base.BlobOf([]byte(s)) }

func number(body []byte) (string, error) {
	status, n, err := DecodeNumber(body)
	return fmt.Sprint(status, n), err
}

// Thrift promises no order of fields. The shortcuts for the usual one must not be the only way.
func TestFieldsInAnotherOrderAndUnknownOnes(t *testing.T) {
	for _, d := range decoders {
		usual := string(frame.AppendMessage(nil, d.reply))
		status, others := usual[:statusLen], usual[statusLen:len(usual)-1]
		for _, body := range []string{others + status, laterFields + status + others, status + laterFields + others, status + others + laterFields} {
			got, err := d.decode([]byte(body + "\x00"))
			require.NoError(t, err)
			require.Equal(t, d.want, got)
		}
		_, err := d.decode([]byte("\x0c\x00\x50\x00" + usual))
		require.ErrorIs(t, err, ErrMalformed, "an unknown structure cannot be told from a blob")
	}
}

// A decoder may stop once it has what it needs, but never gives a part of it.
func TestReplyCutAtEveryByte(t *testing.T) {
	for _, d := range decoders {
		whole := frame.AppendMessage(nil, d.reply)
		for n := range whole {
			if got, err := d.decode(whole[:n:n]); err != nil {
				require.ErrorIs(t, err, ErrMalformed)
			} else {
				require.Equal(t, d.want, got, "%d of %d bytes", n, len(whole))
			}
		}
	}
}
