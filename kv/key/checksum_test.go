package key

import (
	"hash/crc64"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChecksumAgreesWithTheLibraryAtEveryLength(t *testing.T) {
	b := make([]byte, 2100)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	for n := range b {
		require.Equal(t, crc64.Checksum(b[:n], crcTable), checksum(b[:n]), n)
	}
}
