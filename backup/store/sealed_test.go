package store

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// oneObject keeps the last object in memory. Reading it ends with an error, if there is one.
type oneObject struct {
	Store
	raw  []byte
	end  error
	open int
}

func (o *oneObject) Put(_ context.Context, _ string, size int64, r io.Reader) (err error) {
	if o.raw, err = io.ReadAll(r); err == nil && int64(len(o.raw)) != size {
		return fmt.Errorf("%d bytes were announced, %d came", size, len(o.raw))
	}
	return err
}

func (o *oneObject) Get(context.Context, string) (io.ReadCloser, error) {
	o.open++
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(o.raw), iotest.ErrReader(cmp.Or(o.end, io.EOF))), o}, nil
}

func (o *oneObject) Close() error {
	o.open--
	return nil
}

// packageBytes is how much content DARE puts under one tag.
const packageBytes = 64 << 10

func sealedInMemory() (Store, *oneObject) {
	o := new(oneObject)
	return &sealed{o, make([]byte, keyLen)}, o
}

// readError reads an object to its end.
func readError(t *testing.T, s Store, name string) error {
	r, err := s.Get(t.Context(), name)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.ReadAll(r)
	return err
}

// A restore gives up on damage. net/http reports a lost connection as io.ErrUnexpectedEOF.
func TestLostConnectionIsNotDamage(t *testing.T) {
	s, o := sealedInMemory()
	put(t, s, "name", strings.Repeat("x", 2*packageBytes))
	whole := o.raw
	for _, o.end = range []error{io.ErrUnexpectedEOF, os.ErrDeadlineExceeded} {
		for _, n := range []int{0, saltLen, saltLen + 1, packageBytes, len(whole) - 1} {
			o.raw = whole[:n]
			err := readError(t, s, "name")
			require.ErrorIs(t, err, o.end, n)
			require.NotErrorIs(t, err, ErrSealed, n)
		}
	}
	require.Zero(t, o.open)
}

// S3 must be told the size before the first byte.
func TestSealedSizeIsAnnouncedExactly(t *testing.T) {
	s, _ := sealedInMemory()
	for _, n := range []int{0, 1, packageBytes - 2, packageBytes - 1, packageBytes, 2*packageBytes - 1, 2 * packageBytes} {
		content := strings.Repeat("x", n)
		put(t, s, "name", content)
		require.Equal(t, content, get(t, s, "name"))
	}
}

func TestEveryByteOfASealedObjectIsAuthenticated(t *testing.T) {
	s, o := sealedInMemory()
	put(t, s, "name", "content")
	for i := range o.raw {
		o.raw[i] ^= 1
		require.ErrorIs(t, readError(t, s, "name"), ErrSealed, i)
		o.raw[i] ^= 1
	}
	o.raw = append(o.raw, 0)
	require.ErrorIs(t, readError(t, s, "name"), ErrSealed)
	require.Zero(t, o.open)
}

// The head of an archive is written under one name every few seconds.
func TestEachPutHasAKeyOfItsOwn(t *testing.T) {
	s, o := sealedInMemory()
	put(t, s, "head", "content")
	first := o.raw
	put(t, s, "head", "content")
	require.NotEqual(t, first[:saltLen], o.raw[:saltLen])
}
