package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// The tests of front/redis read what real servers write. These have the cases that no server gives on demand.

func sealed(b string) string {
	return string(binary.LittleEndian.AppendUint64([]byte(b), checksum(0, []byte(b))))
}

func file(body string) string  { return sealed("REDIS0012" + body + "\xff") }
func dump(value string) []byte { return []byte(sealed(value + "\x0c\x00")) }
func le64(n int64) string      { return string(binary.LittleEndian.AppendUint64(nil, uint64(n))) }

// short encodes a string of less than 64 bytes.
func short(s string) string { return string(rune(len(s))) + s }

// pack puts the size in front of the rest of a listpack or ziplist.
func pack(rest string) string {
	return short(string(binary.LittleEndian.AppendUint32(nil, uint32(4+len(rest)))) + rest)
}

func (f Field) text() string { return fmt.Sprintf("%s=%s@%d", f.Name, f.Value, f.ExpiryMS) }

// contents lists the keys and fields of a file, and what is too large.
func contents(in io.Reader) (all []string, err error) {
	r, err := NewReader(in)
	for err == nil {
		var k Key
		if k, err = r.Next(); err != nil {
			break
		}
		all = append(all, fmt.Sprintf("%d %s %s@%d", k.Database, k.Type, k.Name, k.ExpiryMS))
		for f, err := r.Field(); err == nil || errors.Is(err, ErrTooLarge); f, err = r.Field() {
			if err != nil {
				f.Value = []byte("too large")
			}
			all = append(all, f.text())
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return all, err
}

var values = map[string]string{
	"\x00\xc0\xfe":                       "=-2@0",
	"\x00\xc2\x00\x00\x00\x80":           "=-2147483648@0",
	"\x00\xc3\x06\x0e\x01ab\xe0\x03\x01": "=ababababababab@0",
	"\x04\x02\x01a\x00\x00\x01v":         "a=@0 =v@0",

	"\x0d" + pack("\x00\x00\x00\x00\x04\x00\x00\x01a\x03\xfd\x02\xfe\x80\x03\xf0\xff\xff\x7f\xff"): "a=12@0 -128=8388607@0",
	"\x10" + pack("\x04\x00\x81a\x02\x7f\x01\xdf\xff\x02\xf2\x00\x00\x80\x04\xff"):                 "a=127@0 -1=-8388608@0",
	"\x18" + le64(1000) + "\x02\x00\x01a\x01v\x03\x01b\x01w":                                       "a=v@0 b=w@1002",
	"\x19" + le64(5) + pack("\x03\x00\x81a\x02\x81v\x02\x05\x01\xff"):                              "a=v@5",
}

func TestChecksumHasThePublishedCheckValue(t *testing.T) {
	require.Equal(t, uint64(0xe9c6d914c4b8d9ca), checksum(0, []byte("123456789")))
}

func TestEncodingsOfStringsAndHashes(t *testing.T) {
	for value, want := range values {
		_, fields, err := ParseDump(dump(value), 1<<10)
		require.NoError(t, err, "%q", value)
		var got []string
		for _, f := range fields {
			got = append(got, f.text())
			require.Equal(t, value[0] == plainString, f.Name == nil)
		}
		require.Equal(t, want, strings.Join(got, " "))
		for end := range len(value) {
			_, _, err := ParseDump(dump(value[:end]), 1<<10)
			require.Error(t, err, "%q", value[:end])
		}
	}
}

var sample = file("\xfa\x01a\xc0\x40\xfe\x03\xfb\x02\x01\xf4\x01\x02\x03\xf7\x01\x02\x02\x00" +
	"\xfc" + le64(77) + "\xf8\x05\xf9\xff\xf3\x01spec\x05\x01m\x00\x00\x01s\x01v" +
	"\x03\x01z\x02\x01a\x011\x01b\xfe" +
	"\xfd\x02\x00\x00\x00\x04\x01h\x01\x01f\x01w")

func TestAFileIsReadKeyByKey(t *testing.T) {
	got, err := contents(iotest.OneByteReader(strings.NewReader(sample)))
	require.NoError(t, err)
	require.Equal(t, []string{"3 string s@77", "=v@0", "3 zset z@0", "3 hash h@2000", "f=w@0"}, got)
}

func TestUnreadFieldsAreSkipped(t *testing.T) {
	for value := range values {
		r, err := NewReader(strings.NewReader(file(value[:1]+"\x01k"+value[1:]) + "*1\r\n"))
		require.NoError(t, err)
		_, err = r.Next()
		require.NoError(t, err)
		_, err = r.Next()
		require.Equal(t, io.EOF, err, "%q", value)
		require.True(t, r.Trailing())
	}
}

func TestDamageIsNeverTakenForTheEnd(t *testing.T) {
	for i := range len(sample) {
		_, err := contents(strings.NewReader(sample[:i]))
		require.ErrorIs(t, err, errTruncated)
		_, err = contents(strings.NewReader(sample[:i] + string([]byte{sample[i] ^ 4}) + sample[i+1:]))
		require.Error(t, err, "byte %d", i)
	}
	_, err := contents(strings.NewReader(file("\x63\x01k")))
	require.EqualError(t, err, "at byte 12: a key has the encoding 99 of RDB version 12, which is not supported; "+
		"copy_redis reads strings and hashes from a running server")
	_, err = contents(strings.NewReader("REDIS0012\xff" + le64(0)))
	require.NoError(t, err, "a server may leave the checksum out")
}

func TestReadingGoesOnBehindWhatIsTooLarge(t *testing.T) {
	const bomb = "\xc3\x02\x80\x7f\xff\xff\xff\x00a" // claims 2 GB
	got, err := contents(strings.NewReader(file("\x04\x01h\x02\x01a" + bomb + "\x01b\x01v")))
	require.NoError(t, err)
	require.Equal(t, []string{"0 hash h@0", "a=too large@0", "b=v@0"}, got)

	_, _, err = ParseDump(dump("\x04\x02\x01a\x01v\x01b\x01v"), 2*FieldCost+3)
	require.ErrorIs(t, err, ErrTooLarge)
}

func TestStatedLengthsTakeNoMemory(t *testing.T) {
	const huge, large = "\x81\x7f\xff\xff\xff\xff\xff\xff\xff", "\x80\x01\xff\xff\xff"
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, value := range []string{"\x00" + huge, "\x00" + large, "\x00\xc3\x02" + large + "\x00a", "\x04" + huge, "\x01" + huge, "\x0f" + huge, "\x1c" + huge} {
		_, _, err := ParseDump(dump(value), MaxString)
		require.Error(t, err, "%q", value)
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20))
}

func FuzzParseDump(f *testing.F) {
	for value := range values {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		const limit = 1 << 12
		_, fields, _ := ParseDump(dump(value), limit)
		size := 0
		for _, f := range fields {
			size += FieldCost + len(f.Name) + len(f.Value)
		}
		require.LessOrEqual(t, size, limit)
	})
}

func FuzzReader(f *testing.F) {
	f.Add(sample)
	for value := range values {
		f.Add(file(value[:1] + "\x01k" + value[1:]))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := contents(strings.NewReader(text)); err == nil {
			_, known := versionOf([]byte(text))
			require.True(t, known)
		}
	})
}
