package httpapi

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

func TestLegacyCursorResumesAListing(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	for _, sortKey := range []string{"a", "b", "c"} {
		s.ok("PUT records/h/"+sortKey, "v")
	}
	next := key.AppendStored(nil, []byte("h"), []byte("b"))
	for reverse, want := range map[bool]string{false: "bc", true: "ba"} {
		checksum := crc32.ChecksumIEEE(fmt.Appendf(nil, `"t" %q %t hash_key="h"`, next, reverse))
		cursor := base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(nil, checksum), next...))
		listing := fmt.Sprintf("GET records?hash_key=h&reverse=%t&cursor=%s", reverse, cursor)
		var got string
		for _, r := range decoded[page](t, s.ok(listing, "")).Records {
			got += *r.SortKey
		}
		require.Equal(t, want, got)
	}
}
