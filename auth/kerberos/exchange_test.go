package kerberos

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/require"
)

// rotated returns a token as it is sent with a right rotation count.
func rotated(token []byte, count int) []byte {
	out := slices.Clone(token)
	binary.BigEndian.PutUint16(out[6:], uint16(count))
	for i, b := range token[gssapi.HdrLen:] {
		out[gssapi.HdrLen+(i+count)%(len(token)-gssapi.HdrLen)] = b
	}
	return out
}

func TestChoiceMayBeRotatedByAnyCount(t *testing.T) {
	key := types.EncryptionKey{KeyType: etypeID.AES256_CTS_HMAC_SHA1_96, KeyValue: bytes.Repeat([]byte{7}, 32)}
	choice, err := gssapi.NewInitiatorWrapToken(append([]byte{noLayer, 0, 0, 0}, "alice"...), key)
	require.NoError(t, err)
	token, err := choice.Marshal()
	require.NoError(t, err)
	step := func(token []byte) (string, error) {
		_, user, err := (&Exchange{awaited: choiceMessage, user: "alice", key: key}).Step(token)
		return user, err
	}
	for _, count := range []int{0, 1, 12, 20, 21, 22, 28, 65535} {
		sent := rotated(token, count)
		user, err := step(sent)
		require.NoError(t, err, count)
		require.Equal(t, "alice", user)
		require.Equal(t, rotated(token, count), sent, "the message is not changed")

		sent[7] ^= 1
		_, err = step(sent)
		require.ErrorContains(t, err, "not signed", "the count must be the true one")
	}
	for length := range len(token) {
		_, err := step(rotated(token, 12)[:length])
		require.Error(t, err, length)
	}
}
