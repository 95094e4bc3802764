package cursor_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/cursor"
)

var errMessage = errors.New("message")

func TestReadsWhatWasWritten(t *testing.T) {
	b := append([]byte{7}, binary.AppendUvarint(nil, 1<<40)...)
	b = binary.AppendVarint(b, -3)
	b = append(binary.AppendUvarint(b, 2), "hi"...)
	c := cursor.New(b, errMessage)
	if v := c.Byte(); v != 7 {
		t.Errorf("byte %d", v)
	}
	if v := c.Uint(); v != 1<<40 {
		t.Errorf("uint %d", v)
	}
	if v := c.Int(); v != -3 {
		t.Errorf("int %d", v)
	}
	if s := c.Text(c.Count(1)); s != "hi" {
		t.Errorf("text %q", s)
	}
	if err := c.Finish(); err != nil {
		t.Error(err)
	}
}

// TestFaults gives each read what it cannot read: the error says so, and reads
// behind it give zero.
func TestFaults(t *testing.T) {
	endless := []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01}
	for name, tc := range map[string]struct {
		in   []byte
		read func(*cursor.Cursor)
		want string
	}{
		"short":     {nil, func(c *cursor.Cursor) { c.Byte() }, "short"},
		"cut":       {[]byte{0x80}, func(c *cursor.Cursor) { c.Uint() }, "number"},
		"too large": {endless, func(c *cursor.Cursor) { c.Uint() }, "number"},
		"signed":    {endless, func(c *cursor.Cursor) { c.Int() }, "number"},
		"text":      {[]byte("ab"), func(c *cursor.Cursor) { c.Text(3) }, "text"},
		"count":     {[]byte{3, 1, 2, 3, 4, 5}, func(c *cursor.Cursor) { c.Count(2) }, "count"},
		"left over": {[]byte{1, 2}, func(c *cursor.Cursor) { c.Byte() }, "trailing"},
	} {
		c := cursor.New(tc.in, errMessage)
		tc.read(&c)
		err := c.Finish()
		if !errors.Is(err, errMessage) || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: error %v", name, err)
		}
		if c.OK() || c.Len() != 0 || c.Byte() != 0 || c.Uint() != 0 || c.Int() != 0 || c.Text(1) != "" || c.Count(1) != 0 {
			t.Errorf("%s: reads on after the fault", name)
		}
		if c.Finish() != err {
			t.Errorf("%s: the first fault does not stick", name)
		}
	}
}

func TestCountIsBoundedByTheBytesBehindIt(t *testing.T) {
	for claim, ok := range map[uint64]bool{0: true, 3: true, 4: false, 1 << 62: false, 1<<64 - 1: false} {
		c := cursor.New(append(binary.AppendUvarint(nil, claim), make([]byte, 15)...), errMessage)
		if n := c.Count(4); c.OK() != ok || n > 3 {
			t.Errorf("a claim of %d elements gives %d, ok %v", claim, n, c.OK())
		}
	}
}

func ExampleCursor() {
	for _, message := range []string{"\x02hi\x07", "\x02hi", "\x02hi\x07!"} {
		c := cursor.New([]byte(message), errors.New("bad greeting"))
		text, n := c.Text(c.Count(1)), c.Uint()
		fmt.Println(text, n, c.Finish())
	}
	// Output:
	// hi 7 <nil>
	// hi 0 bad greeting: number is truncated or too large
	// hi 7 bad greeting: trailing bytes
}

func TestFieldsAreReadInPlaceAndCannotGrow(t *testing.T) {
	c := cursor.New([]byte("\x02ab\x07cd"), errMessage)
	field := c.Field()
	require.Equal(t, "ab", string(field))
	require.Equal(t, 2, cap(field))
	require.EqualValues(t, 7, c.UpTo(7))
	require.Equal(t, "cd", string(c.Unread()))
	require.Equal(t, "cd", string(c.Rest()))
	require.NoError(t, c.Finish())

	c = cursor.New([]byte("\x03ab"), errMessage)
	require.Nil(t, c.Field())
	require.ErrorIs(t, c.Finish(), errMessage)

	c = cursor.New([]byte{8}, errMessage)
	require.Zero(t, c.UpTo(7))
	require.ErrorIs(t, c.Finish(), errMessage)
}
