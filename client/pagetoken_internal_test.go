package client

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// Anybody can compute the checksum, so the place itself must not lead out of the scan.
func FuzzForgedPageToken(f *testing.F) {
	for _, at := range []string{"", "a", "m", "z", "\x00\x05otherkey", "\x00\x00\x00\x01"} {
		f.Add(byte(tokenAfterKey), []byte(at))
		f.Add(byte(tokenAtSlot), []byte(at))
	}
	f.Fuzz(func(t *testing.T, kind byte, at []byte) {
		table := &Table{name: "temp"}
		forge := func(s *Scanner) (*Scanner, error) {
			token := query.Token{Bound: slices.Concat([]byte{kind}, at)}
			return s.ContinueAt(token.Encode(s.identity()))
		}
		if s, err := forge(table.Scan([]byte("h"), Range{Start: []byte("k"), Stop: []byte("p")}, ScanOptions{})); err == nil && len(s.at.After) > 0 {
			require.GreaterOrEqual(t, string(s.at.After), "\x00\x01hk")
			require.LessOrEqual(t, string(s.at.After), "\x00\x01hp")
		}
		if s, err := forge(table.scanSlots(key.Slots{From: 256, To: 512}, ScanOptions{})); err == nil {
			require.EqualValues(t, 1, s.at.slot()/256)
		}
	})
}
