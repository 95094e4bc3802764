package base_test

import (
	"context"
	"encoding/hex"
	"net/netip"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/binproto"
	"github.com/arionkv/arion/idl/pegasus/code"
)

var ctx = context.Background()

type message interface {
	Read(context.Context, thrift.TProtocol) error
	Write(context.Context, thrift.TProtocol) error
	String() string
}

func TestPayloads(t *testing.T) {
	address, err := base.ParseRPCAddress("127.0.0.1:34801")
	require.NoError(t, err)
	for _, tc := range []struct {
		name  string
		value message
		empty message // to read into
		hex   string
		text  string
	}{
		{"blob", base.BlobOf([]byte("ab")), base.NewBlob(), "000000026162", `"ab"`},
		{"error", base.ErrorCodeOf(code.OK), new(base.ErrorCode), "000000064552525f4f4b", "ERR_OK"},
		{"strange error", &base.ErrorCode{Errno: "ERR_X"}, new(base.ErrorCode), "000000054552525f58", "ERR_X"},
		{"gpid", &base.Gpid{AppID: 2, PartitionIndex: 7}, new(base.Gpid), "0000000700000002", "2.7"},
		{"negative gpid", &base.Gpid{AppID: -1, PartitionIndex: -1}, new(base.Gpid), "ffffffffffffffff", "-1.-1"},
		{"address", &address, &base.RPCAddress{}, "7f00000187f10001", "127.0.0.1:34801"},
		{"host port", &base.HostPort{Host: "h", Port: 34801, Kind: base.HostPortSingle}, new(base.HostPort), "000000016887f101", "h:34801"},
		{"i64", &base.Int64{V: -2}, &base.Int64{}, "fffffffffffffffe", "-2"},
		{"string", &base.String{V: "ok"}, &base.String{}, "000000026f6b", "ok"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var w binproto.Writer
			require.NoError(t, tc.value.Write(ctx, &w))
			require.Equal(t, tc.hex, hex.EncodeToString(w.Buf))
			require.Equal(t, tc.text, tc.value.String())
			for n := range w.Buf {
				require.Error(t, tc.empty.Read(ctx, binproto.NewReader(w.Buf[:n])), "%d bytes", n)
			}
			r := binproto.NewReader(w.Buf)
			require.NoError(t, tc.empty.Read(ctx, r))
			require.Zero(t, r.Remaining())
			require.Equal(t, tc.value, tc.empty)
		})
	}
}

func TestNilIsWrittenEmpty(t *testing.T) {
	for _, tc := range []struct {
		value message
		hex   string
	}{
		{(*base.Blob)(nil), "00000000"},
		{(*base.ErrorCode)(nil), "0000000b4552525f554e4b4e4f574e"},
		{new(base.ErrorCode), "0000000b4552525f554e4b4e4f574e"},
		{(*base.Gpid)(nil), "0000000000000000"},
		{(*base.RPCAddress)(nil), "0000000000000000"},
		{(*base.HostPort)(nil), "00000000000000"},
	} {
		var w binproto.Writer
		require.NoError(t, tc.value.Write(ctx, &w))
		require.Equal(t, tc.hex, hex.EncodeToString(w.Buf), "%T", tc.value)
		require.NotPanics(t, func() { _ = tc.value.String() })
	}
}

func TestRPCAddress(t *testing.T) {
	a := base.RPCAddressOf(netip.MustParseAddrPort("10.1.2.3:65535"))
	require.Equal(t, "10.1.2.3:65535", a.String())
	require.Equal(t, &base.HostPort{Host: "10.1.2.3", Port: 65535, Kind: base.HostPortSingle}, a.HostPort())
	again := base.RPCAddressOf(netip.MustParseAddrPort("[::ffff:10.1.2.3]:65535"))
	require.True(t, a.Equals(&again))

	var none base.RPCAddress
	require.True(t, none.IsZero())
	require.Empty(t, none.String())
	require.Nil(t, none.HostPort())
	var group base.RPCAddress
	require.NoError(t, group.Read(ctx, binproto.NewReader([]byte{7: 2})))
	require.Contains(t, group.String(), "invalid")

	for _, bad := range []string{"", "localhost:1", "1.2.3.4", "[::1]:80", "1.2.3.4:70000"} {
		_, err := base.ParseRPCAddress(bad)
		require.Error(t, err, bad)
	}
	v6 := base.RPCAddressOf(netip.MustParseAddrPort("[::1]:1"))
	require.True(t, v6.IsZero())
}

func TestErrorCode(t *testing.T) {
	require.Equal(t, code.Busy, base.ErrorCodeOf(code.Busy).Code())
	require.Equal(t, code.Unknown, (*base.ErrorCode)(nil).Code())
	require.Equal(t, code.Unknown, (&base.ErrorCode{Errno: "ERR_X"}).Code())
}
