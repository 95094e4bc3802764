package kvcode

import "github.com/arionkv/arion/kv"

// SelectReply returns the reply to RPC_ARION_SELECT, for rows that a kv.RowEncoder has written.
func SelectReply(rows *kv.Rows) []byte {
	const usualHead = 128
	size := usualHead + len(rows.Next) + rows.Bytes + min(rows.Count, rows.Bytes)*kv.RowEncoder{}.Overhead()
	reply := append(make([]byte, 0, size), byte(StatusOf(rows.Status)))
	if rows.Selected != nil {
		reply = rows.Selected.AppendTo(reply)
	}
	if rows.Encoded != nil {
		reply = rows.Encoded.AppendTo(reply)
	}
	return reply
}
