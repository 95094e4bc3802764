package parquet

import (
	"bufio"
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	parquetgo "github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
)

func TestLargePageIsNotHeldInMemory(t *testing.T) {
	type row struct {
		ID    int32   `parquet:"id"`
		Value *string `parquet:"value,optional,plain"`
	}
	const size, count = 32 << 10, 512
	rows := make([]row, count)
	for i := 1; i < count; i++ {
		rows[i] = row{int32(i), new(strings.Repeat(string(rune('0'+i%10)), size))}
	}
	file := write(t, rows, parquetgo.Compression(&parquetgo.Snappy), parquetgo.PageBufferSize(2*size*count), parquetgo.SkipPageBounds("value"), parquetgo.DataPageStatistics(false))
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)

	r, err := Open(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))), func(string) bool { return false })
	require.NoError(t, err)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range count {
		fields, err := r.Next()
		require.NoError(t, err)
		require.Equal(t, float64(i+1)/count, r.Part())
		require.Equal(t, min(i, 1)*size, bytes.Count(fields[1].JSON, []byte{byte('0' + i%10)}))
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(size*count/2))
	require.NoError(t, r.Close())
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left, "temporary files")
}

func TestSpooledValueThatIsNotWantedIsPassedOver(t *testing.T) {
	type row struct {
		ID      string `parquet:"id,plain"`
		Plain   string `parquet:"plain,plain"`
		Indexed string `parquet:"indexed,dict"`
		Lengths string `parquet:"lengths"`
	}
	file := write(t, []row{{"\xff", "1", "2", "3"}, {"b", "44", "55", "66"}})
	bothWays(func() {
		require.Equal(t, []string{"line 1: id: it is not valid UTF-8", "44", "55", "66"}, read(file, transfer.Options{HashKey: "id", Spread: true}))
	})
}

// unpackSnappy returns what streamSnappy makes of a block.
func unpackSnappy(t *testing.T, block []byte, size int) ([]byte, error) {
	file, err := os.CreateTemp(t.TempDir(), "")
	require.NoError(t, err)
	defer file.Close()
	if err := streamSnappy(&pageWriter{file: file, size: int64(size)}, bufio.NewReader(bytes.NewReader(block))); err != nil {
		return nil, err
	}
	return io.ReadAll(file)
}

func TestSnappyCopiesFromBeyondItsWindow(t *testing.T) {
	noise := make([]byte, 3*snappyWindow)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	want := slices.Concat(noise, bytes.Repeat([]byte("abc"), 1000), noise)
	block := snappy.Encode(nil, want)
	require.Less(t, len(block), len(want)*3/4, "the encoder must have found the repeat")
	got, err := unpackSnappy(t, block, len(want))
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got))
}

func FuzzSnappy(f *testing.F) {
	f.Add(snappy.Encode(nil, []byte(strings.Repeat("abcde", 100)+"x")))
	f.Fuzz(func(t *testing.T, block []byte) {
		const size = 1 << 20
		got, err := unpackSnappy(t, block, size)
		if err == nil {
			want, err := snappy.Decode(nil, block)
			require.True(t, err != nil || bytes.Equal(want, got))
			got = want
		}
		content := slices.Concat(got, block)
		got, err = unpackSnappy(t, snappy.Encode(nil, content), len(content))
		require.NoError(t, err)
		require.True(t, bytes.Equal(content, got))
	})
}
