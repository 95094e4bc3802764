package report

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 1: "1", 950: "950", 1500: "1.5k", 999_900: "1M", 123_456: "123k", 10_000_000: "10M", 12.34: "12.3",
	} {
		require.Equal(t, want, Count(v))
	}
	for v, want := range map[float64]string{16: "16 B", 1 << 20: "1 MB", 1<<20 - 64: "1 MB", 1.5 * (1 << 30): "1.5 GB"} {
		require.Equal(t, want, Bytes(v))
	}
}
