package aerospike

import (
	"bytes"
	"testing"
	"unicode"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

func TestIndependent(t *testing.T) {
	// A letter is a record; a capital writes it.
	for rows, want := range map[string]int{"aaa": 3, "AAA": 3, "AbC": 3, "Aba": 2, "aAa": 1} {
		var commands []*command
		for _, letter := range rows {
			c := &command{digest: bytes.Repeat([]byte{byte(unicode.ToLower(letter))}, aerospike.DigestLen)}
			if unicode.IsUpper(letter) {
				c.request.Info2 = aerospike.Info2Write
			}
			commands = append(commands, c)
		}
		require.Equal(t, want, independent(commands), rows)
	}
}

func TestReadTime(t *testing.T) {
	const past, future = 1, 1 << 31
	ms := func(second uint64) uint64 { return (second + key.EpochUnix) * 1000 }
	var c command
	require.Equal(t, ms(past)+999, c.readTime(&kv.Record{}, past), "within the shard's second")
	require.Equal(t, ms(future)+500, c.readTime(&kv.Record{WriteTimeMS: ms(future) + 500}, future), "not before the write")
}
