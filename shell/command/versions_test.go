package command

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
)

// The console edits records so: it must not overwrite what somebody else wrote meanwhile.
func TestWriteUnderAVersion(t *testing.T) {
	for line, kind := range map[string]kv.Kind{"set k s v": kv.KindPut, "del k s": kv.KindRemove} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			requests := capture(s, frame.RPCArionTxn, arion.NewTxnRequest, &arion.TxnResponse{Held: true, Version: 8})
			for _, version := range []uint64{0, 1<<53 + 1} {
				require.EqualValues(t, 8, s.object(fmt.Sprint(line, " --if_version ", version))["version"])
				w, err := new(kv.Decoder).Decode((<-requests).Txn)
				require.NoError(t, err)
				txn := w.(*kv.Txn)
				require.Equal(t, []kv.Condition{{Test: kv.IfVersion, SortKey: []byte("s"), Operand: binary.BigEndian.AppendUint64(nil, version)}}, txn.If)
				require.Equal(t, kind, txn.Then[0].Kind)
			}
			capture(s, frame.RPCArionTxn, arion.NewTxnRequest, &arion.TxnResponse{})
			require.Contains(t, s.ends(ExitNotFound, line+" --if_version 7"), "a different version")
			s.refuse(frame.RPCArionTxn, "ERR_HANDLER_NOT_FOUND")
			s.ends(ExitFailed, line+" --if_version 7")
			require.Zero(t, s.kv.Count("PUT")+s.kv.Count("REMOVE"), "no write without its condition")
		})
	}
}

// The version is copied from here to --if_version, so it must keep all its digits.
func TestDetailsOfARecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		written, expires := time.Now(), time.Now().Add(time.Hour)
		details := func(r *arion.VersionedRecord) string {
			r.Exists, r.Value, r.WriteTimeMs = true, []byte("v"), written.UnixMilli()
			capture(s, frame.RPCArionGet, arion.NewGetRequest, &arion.GetResponse{Record: r})
			return s.cells("value,written,version,expires", "get k s --detailed")
		}
		head := "v," + written.Format(time.RFC3339)
		require.Equal(t, head+",9007199254740993,", details(&arion.VersionedRecord{Version: 1<<53 + 1}))
		require.Equal(t, head+",7,"+s.Printer.Text(cli.OptionalTime(expires)), details(&arion.VersionedRecord{Version: 7, Expire: int32(expires.Unix() - key.EpochUnix)}))
	})
}
