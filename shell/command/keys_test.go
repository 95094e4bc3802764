package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// A key is the length of its hash key in two bytes, big endian, then the hash key and the sort key.
func TestKeyEncodeAndDecode(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, k := range []struct{ hash, sort, encoded string }{
			{"61", "62", "00016162"}, {"", "ff", "0000FF"}, {"0000", "", "00020000"}, {"", "", "0000"},
		} {
			require.Equal(t, k.encoded, s.ok("key encode -o raw hex:"+k.hash+" hex:"+k.sort))
			for _, prefix := range []string{"", "0x", "hex:"} {
				require.Equal(t, "hex:"+k.hash+",hex:"+k.sort, s.cells("hash_key,sort_key", "key decode --hex "+prefix+k.encoded))
			}
		}
		longest := strings.Repeat("k", key.MaxHashKeyLen)
		s.ok("key encode " + longest + " s")
		s.rejects(map[string]string{
			"key encode k" + longest + " s": "too long", "key decode 00": "not a stored key", "key decode 000261": "not a stored key", "key decode 000": "not hexadecimal",
		})
	})
}
