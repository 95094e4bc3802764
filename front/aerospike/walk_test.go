package aerospike

import (
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/test/gatetest"
)

func TestWalkSkipsNothingSilently(t *testing.T) {
	record := new(get("s", 1)).Frame()
	for want, m := range map[error][]byte{
		queryError(aerospike.Unavailable): (&aerospike.Message{Info3: aerospike.Info3PartitionDone, Result: aerospike.Unavailable}).Frame(),
		queryError(aerospike.Overload):    (&aerospike.Message{Info3: aerospike.Info3Last, Result: aerospike.Overload}).Frame(),
		aerospike.ErrMessage:              framed(aerospike.TypeMessage, []byte{1}),
	} {
		_, err := recordsIn(slices.Concat(record, m, record, lastFrame))
		require.ErrorIs(t, err, want)
	}
}

func TestWalkEndsBetweenPages(t *testing.T) {
	s, c := alone(t)
	c.fill(20) // a page in each shard
	for _, tc := range []struct {
		request
		after func(*session) error // the first page
		want  error
	}{
		{scan("s"), func(*session) error { return io.EOF }, io.EOF},
		{scan("none"), func(one *session) error { one.stopping.Store(true); return nil }, errStopped},
		{scan("s"), func(*session) error { return s.changeRules(acl.Change{Do: acl.DoDropUser, User: "bob"}) }, queryError(aerospike.RoleViolation)},
	} {
		one, pages := &session{front: s.Front, who: gatetest.User("bob")}, 0
		err := one.walk(&tc.Message, tc.Fields.Get(aerospike.FieldPartitions), func([]aerospike.Message) error { pages++; return tc.after(one) })
		require.ErrorIs(t, err, tc.want)
		require.Equal(t, 1, pages)
	}
}
