package arion

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func (p peer) changes(q *arion.ChangesRequest) *arion.ChangesResponse {
	return ask(p, frame.RPCArionChanges, q, arion.NewChangesResponse())
}

// present is a request for what is written from now on, in pages of one log entry.
func (p peer) present() *arion.ChangesRequest {
	got := p.changes(&arion.ChangesRequest{WaitMs: math.MaxInt32})
	require.Equal(p.t, code.OK, got.Err.Code(), got.Hint)
	return &arion.ChangesRequest{History: got.History, Version: got.Version, MaxBytes: 1}
}

// mirror is what a follower of changes holds: values by hash key.
type mirror map[string]string

func (m mirror) take(t *testing.T, page []byte) {
	require.NoError(t, (&kv.Duplicate{Page: page}).Each(func(_ uint64, c *feed.Change) error {
		switch _, hashKey, _, _ := key.DecodeStored(c.Key); c.Kind {
		case feed.Put:
			m[string(hashKey)] = string(c.Value)
		case feed.Remove:
			delete(m, string(hashKey))
		default:
			clear(m)
		}
		return nil
	}))
}

// mirror copies the table and follows its changes to their end. It calls meanwhile after each page of the copy.
func (p peer) mirror(meanwhile func()) mirror {
	m, q := mirror{}, p.present()
	for q.Copy = true; q.Copy; q.Copy = len(q.CopyFrom) > 0 {
		got := p.changes(q)
		m.take(p.t, got.Page)
		q.CopyFrom = got.CopyNext
		meanwhile()
	}
	for got := p.changes(q); got.Version != q.Version; got = p.changes(q) {
		require.Greater(p.t, got.Version, q.Version, got.Hint)
		m.take(p.t, got.Page)
		q.Version = got.Version
	}
	return m
}

func TestCopyAndChangesAddUpToTheTable(t *testing.T) {
	root, ada := connect(t, gatetest.Options{})
	random, model := rand.New(rand.NewPCG(1, 1)), mirror{}
	write := func() {
		hashKey, value := fmt.Sprintf("%c%d", "ab"[random.IntN(2)], random.IntN(8)), fmt.Sprint(random.Uint32())
		w := putOf(hashKey, value)
		if model[hashKey] = value; random.IntN(4) == 0 {
			w.Then = []kv.Mutation{{Kind: kv.KindRemove}}
			delete(model, hashKey)
		}
		root.txn(w)
	}
	for range 30 {
		write()
	}
	require.Equal(t, model, root.mirror(write))

	part := ada.mirror(write)
	maps.DeleteFunc(model, func(hashKey, _ string) bool { return hashKey[0] != 'a' })
	require.NotEmpty(t, part)
	require.Equal(t, model, part)
	require.Empty(t, ada.mirror(func() { ask(root, frame.RPCArionWipe, wipeAll(), arion.NewWipeResponse()) }))
}

func TestPageIsBoundedWhateverTheClientAsks(t *testing.T) {
	skip.IfShort(t)
	p, _ := connect(t, gatetest.Options{})
	q := p.present()
	for range 5 {
		p.txn(putOf("a", strings.Repeat("v", maxPage/4)))
	}
	q.MaxBytes = math.MaxInt32
	require.InDelta(t, maxPage, len(p.changes(q).Page), 1024)
}

func TestTableWithoutChangesNamesTheSetting(t *testing.T) {
	p, _ := connect(t, gatetest.Options{})
	q := p.present()
	p.Set(setting.KeepChanges, "")
	p.txn(putOf("a", "v"))
	got := p.changes(q)
	require.Equal(t, code.OperationDisabled, got.Err.Code())
	require.Contains(t, got.Hint, "changes.keep")

	p.Set(setting.KeepChanges, "3600")
	p.present()
	require.Equal(t, code.InvalidVersion, p.changes(q).Err.Code(), "the gap is not passed over")
}
