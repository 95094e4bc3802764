package lint

import (
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/assert"
	"github.com/twmb/murmur3"
	"github.com/zeebo/xxh3"
)

// These hash functions determine stored data, so an update or a replacement of their modules must not change their
// results; see docs/internals/dependencies.md. The expected values come from the C implementations. The algorithms
// switch between code paths depending on the length of the input.
func TestHashesOfStoredDataAreUnchanged(t *testing.T) {
	for _, want := range []struct {
		length      int
		xxh64, xxh3 uint64
		murmur3     [2]uint64
	}{
		{0, 0xef46db3751d8e999, 0x2d06800538d394c2, [2]uint64{0x0000000000000000, 0x0000000000000000}},
		{3, 0xe5c7bb4533bc65dd, 0x5f4299fc161c9cbb, [2]uint64{0xb872a12fef53e6be, 0xfb6255c252b396b6}},
		{8, 0x884a173614b81b8d, 0x3a1c2d7c85af88f8, [2]uint64{0x47a7e1bdd68e2fc8, 0x60e6ee02ec31dcc7}},
		{16, 0x44b6ef2fb84169f7, 0x8355e3a6f61770db, [2]uint64{0x444924b591903f30, 0xab906456762fe845}},
		{31, 0xc346d2b59b4d8ee1, 0x4f36db8e4df378fd, [2]uint64{0x053dd3e1a32cd094, 0x9ee59aefb4005490}},
		{32, 0xcbf59c5116ff32b4, 0x3523581fe96e4c05, [2]uint64{0xc66d9022b62f500f, 0x1c050a6e34c31151}},
		{100, 0x6ac1e58032166597, 0x004e4f921a64bd1c, [2]uint64{0xb06f9999c14051ca, 0x0fbd6d93c8340799}},
		{200, 0x50dc1079b99e879c, 0xf42a8864feaf0703, [2]uint64{0xe56cd258c34de533, 0xa479a54075b13eb8}},
		{2000, 0x69afb7cfd6c9ccde, 0x8d38fc31dc9d9fab, [2]uint64{0x8cb5d8f7a3bb4d74, 0x0573cd874769c67f}},
	} {
		input := make([]byte, want.length)
		for i := range input {
			input[i] = byte(i % 251)
		}
		assert.Equal(t, want.xxh64, xxhash.Sum64(input), "XXH64 of %d bytes", want.length)
		assert.Equal(t, want.xxh64, xxhash.Sum64String(string(input)), "XXH64 of a string of %d bytes", want.length)
		assert.Equal(t, want.xxh3, xxh3.HashString(string(input)), "XXH3 of %d bytes", want.length)
		first, second := murmur3.Sum128(input)
		assert.Equal(t, want.murmur3, [2]uint64{first, second}, "MurmurHash3 of %d bytes", want.length)
	}
}
