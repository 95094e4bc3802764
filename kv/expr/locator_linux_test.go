package expr

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// The documents touch pages that cannot be read, so a load beyond either end crashes the test.
func TestVectorScanStaysWithinItsDocument(t *testing.T) {
	skip.IfShort(t)
	size := os.Getpagesize()
	pages, err := syscall.Mmap(-1, 0, 3*size, syscall.PROT_NONE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, syscall.Munmap(pages)) })
	page := pages[size : 2*size]
	require.NoError(t, syscall.Mprotect(page, syscall.PROT_READ|syscall.PROT_WRITE))

	tree := sampleTree(t)
	for padding := range 3 * vectorBytes {
		whole := `{"c":"` + strings.Repeat("x", padding) + `","a":` + everyToken
		for cut := range len(whole) + 1 {
			for _, end := range []string{"", "}", `"}`} {
				doc := whole[:cut] + end
				for _, place := range [][]byte{page[:len(doc)], page[size-len(doc):]} {
					copy(place, doc)
					compareLocators(t, tree, place, cut)
				}
			}
		}
	}
}
