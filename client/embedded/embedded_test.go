//go:build unix

package embedded

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

func TestKeysThatResembleEachOtherStayApart(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	keys := [][2]string{{"", "ab"}, {"a", "b"}, {"ab", ""}, {"a\x00", "b"}, {strings.Repeat("h", key.MaxHashKeyLen), "s"}}
	for i, k := range keys {
		put(t, w, k[0], k[1], fmt.Sprint(i), 0)
	}
	for i, k := range keys {
		want := fmt.Append(nil, i)
		for range 2 { // what is returned is the caller's to overwrite
			value, _ := r.Get([]byte(k[0]), []byte(k[1]))
			scanned := r.Scan([]byte(k[0]), nil)
			require.Equal(t, want, value)
			require.Equal(t, []Record{{[]byte(k[1]), want}}, scanned)
			clear(value)
			clear(scanned[0].Value)
			clear(scanned[0].SortKey)
		}
	}
	tooLong := make([]byte, 1<<16) // its length would wrap to that of the empty hash key
	put(t, w, "", string(tooLong), "v", 0)
	_, ok := r.Get(tooLong, nil)
	require.False(t, ok)
	require.Empty(t, r.Scan(tooLong, nil))
	require.NoError(t, w.close())
}

func TestAppendValueAllocatesNothing(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	put(t, w, "h", "h", "value", 0)
	h, buf := []byte("h"), append(make([]byte, 0, 64), "the "...)
	var found, missing []byte
	require.Zero(t, testing.AllocsPerRun(1000, func() {
		found, _ = r.AppendValue(buf, h, h)
		missing, _ = r.AppendValue(buf, h, nil)
	}))
	require.Equal(t, []string{"the value", "the "}, []string{string(found), string(missing)})
	require.NoError(t, w.close())
}

func TestRelativeDirectoryOutlastsAChangeOfDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	w, r := openTest(t, "copy")
	t.Chdir(t.TempDir())
	require.NoError(t, w.grow(0))
	put(t, w, "h", "a", "1", 0)
	require.Equal(t, "a=1", contents(r))
	require.NoError(t, w.close())
}

// Whether it would write or read along, Open judges an old copy alike.
func TestOpenOfAStaleCopy(t *testing.T) {
	for _, shared := range []bool{false, true} {
		withSource(t, func(t *testing.T, s *source) {
			if first := s.open(Options{}); !shared {
				require.NoError(t, first.Close())
			}
			s.cluster.Node(0).Stop()
			time.Sleep(time.Second)
			o := Options{Shared: shared, StartTimeout: time.Second, Client: []client.Option{client.WithDialer(s.net.Dial)}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
			defer cancel()
			_, err := Open(ctx, s.cluster.Metas(), "temp", s.dir, o)
			require.ErrorIs(t, err, context.DeadlineExceeded, "whoever gave up gets no copy")
			_, err = s.try("temp", Options{Shared: shared, StartTimeout: time.Second, NeverStale: true})
			require.ErrorContains(t, err, "not caught up after 1s")
			r := s.open(o)
			require.Equal(t, "a=1", contents(r))
			require.InDelta(t, 3.5, r.Behind().Seconds(), 0.1)
		})
	}
}

func Example() {
	cluster, _ := fakekv.New(fakekv.Options{}) // in the place of a real one
	defer cluster.Close()
	cluster.CreateTable("users", 2)
	cluster.Feed("users", setting.ModelRecords).Put("Alice", "city", "San Francisco")
	dir, _ := os.MkdirTemp("", "users")
	defer os.RemoveAll(dir)

	r, err := Open(context.Background(), cluster.Metas(), "users", dir, Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer r.Close()
	city, ok := r.Get([]byte("Alice"), []byte("city"))
	fmt.Println(string(city), ok)
	// Output: San Francisco true
}

// Further processes need neither the servers nor a goroutine to read what one of them keeps.
func ExampleOpenReadOnly() {
	cluster, _ := fakekv.New(fakekv.Options{})
	defer cluster.Close()
	cluster.CreateTable("users", 2)
	users := cluster.Feed("users", setting.ModelRecords)
	users.Put("Alice", "home.street", "Market Street")
	users.Put("Alice", "job", "engineer")
	users.Put("Alice", "home.city", "San Francisco")
	dir, _ := os.MkdirTemp("", "users")
	defer os.RemoveAll(dir)
	updater, err := Open(context.Background(), cluster.Metas(), "users", dir, Options{}) // or `arion follow`
	if err != nil {
		log.Fatal(err)
	}
	defer updater.Close()

	r, err := OpenReadOnly(dir)
	if err != nil {
		log.Fatal(err)
	}
	defer r.Close()
	for _, field := range r.Scan([]byte("Alice"), []byte("home.")) {
		fmt.Printf("%s: %s\n", field.SortKey, field.Value)
	}
	// Output:
	// home.city: San Francisco
	// home.street: Market Street
}
