package proto

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func fullMessage() Message {
	return Message{
		Kind: MsgAppend, Reject: true, Transfer: true, ShardID: math.MaxUint64, From: 1, To: 2, Term: 300, Index: 4, LogTerm: 5, Commit: 6, Hint: math.MaxUint64,
		Entries: []Entry{{Index: 5, Term: 5}, {Index: 6, Term: 300, Kind: EntryCommand, Cmd: []byte("put")}},
	}
}

func TestMessageBytes(t *testing.T) {
	m := fullMessage()
	const want = "\x01\x05\xff\xff\xff\xff\xff\xff\xff\xff" + "\x01\x02\xac\x02\x04\x05\x06\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01" +
		"\x02" + "\x00\x05\x00" + "\x01\xac\x02\x03put"
	require.Equal(t, want, string(m.AppendTo(nil)))
}

func TestMessagesFollowEachOtherAndOwnTheirCommands(t *testing.T) {
	first, second := fullMessage(), Message{Kind: MsgPulse, Unfit: true}
	b := second.AppendTo(first.AppendTo(nil))
	var m Message
	rest, err := m.Decode(b)
	require.NoError(t, err)
	clear(b[:len(b)-len(rest)])
	require.Equal(t, first, m)
	rest, err = m.Decode(rest)
	require.NoError(t, err)
	require.Equal(t, second, m)
	require.Empty(t, rest)
}

func TestCutMessageIsRefused(t *testing.T) {
	whole := new(fullMessage()).AppendTo(nil)
	for at := range whole {
		_, err := new(Message).Decode(whole[:at])
		require.ErrorIs(t, err, ErrMessage, at)
	}
}

// Decoded, empty entries take many times their length.
func TestBothSidesOfTheLimitOnEntries(t *testing.T) {
	head := new(Message).AppendTo(nil)
	for count, want := range map[uint64]error{MaxMessageEntries: nil, MaxMessageEntries + 1: ErrMessage, math.MaxUint64: ErrMessage} {
		b := append(binary.AppendUvarint(head[:len(head)-1:len(head)-1], count), make([]byte, 3*(MaxMessageEntries+1))...)
		_, err := new(Message).Decode(b)
		require.ErrorIs(t, err, want, count)
	}
}

func FuzzDecodeMessage(f *testing.F) {
	f.Add(new(fullMessage()).AppendTo(nil))
	f.Add(new(Message).AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var m, again Message
		rest, err := m.Decode(b)
		require.LessOrEqual(t, len(m.Entries), len(b)/3, "memory for what did not arrive")
		if err != nil {
			require.ErrorIs(t, err, ErrMessage)
			return
		}
		require.Less(t, len(rest), len(b))
		require.NotEmpty(t, m.Kind.String())
		rest, err = again.Decode(m.AppendTo(nil))
		require.NoError(t, err)
		require.Empty(t, rest)
		require.Equal(t, m, again)
	})
}
