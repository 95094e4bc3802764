package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func loadOf(sortKeys ...string) []byte {
	l := Load{ID: 1, Position: 2, Behind: true}
	for _, k := range sortKeys {
		l.Records = AppendLoaded(l.Records, key.AppendStored(nil, []byte("h"), []byte(k)), []byte("value"), 7)
	}
	return l.AppendTo(nil)
}

func TestCheckLoad(t *testing.T) {
	good := loadOf("a", "b")
	require.NoError(t, checkLoad(good))
	for name, b := range map[string][]byte{
		"short": good[:len(good)-1], "unsorted": loadOf("b", "a"), "twice": loadOf("a", "a"), "no id": Load{}.AppendTo(nil),
		"internal key": AppendLoaded(loadOf(), []byte("\xff\xff\xff\xffstate"), nil, 0),
	} {
		require.ErrorIs(t, checkLoad(b), ErrCorrupt, name)
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(loadOf("a", "b"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if checkLoad(b) != nil {
			return
		}
		l, err := DecodeLoad(b)
		require.NoError(t, err)
		c := l.Cursor()
		for l.Records = nil; c.Next(); {
			l.Records = AppendLoaded(l.Records, c.Key, c.Value, c.Expire)
		}
		require.Equal(t, b, l.AppendTo(nil))
	})
}
