package apply

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// failingAt fails the nth access to storage, and no other.
type failingAt struct {
	Storage
	n int
}

var errDisk = errors.New("the disk fails")

func (s *failingAt) fails() bool { s.n--; return s.n == 0 }

func (s *failingAt) Get(k, dst []byte) ([]byte, bool, error) {
	if s.fails() {
		return nil, false, errDisk
	}
	return s.Storage.Get(k, dst)
}

func (s *failingAt) MultiGet(keys [][]byte, p *engine.Page) error {
	if s.fails() {
		return errDisk
	}
	return s.Storage.MultiGet(keys, p)
}

func (s *failingAt) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if s.fails() {
		return nil, errDisk
	}
	it, err := s.Storage.NewIter(o)
	return failingIter{it, s}, err
}

type failingIter struct {
	engine.Iter
	of *failingAt
}

func (it failingIter) Next(rows, size int, p *engine.Page) error {
	if it.of.fails() {
		return errDisk
	}
	return it.Iter.Next(rows, size, p)
}

// tryOn applies an entry as a replica would that has just started, and stores nothing.
func (r *replica) tryOn(s Storage, raw []byte) (*engine.Batch, error) {
	e, err := command.Decode(raw)
	require.NoError(r.t, err)
	b := new(engine.Batch)
	_, err = New(r.Identity, r.State()).Apply(s, e, r.State().AppliedIndex+1, b, nil)
	return b, err
}

// A replica that took a failed read for an absent record would go on with other data than the rest.
func TestNoFailedReadIsSwallowed(t *testing.T) {
	for _, write := range []func(*history) kv.Write{(*history).ofRecords, (*history).ofBins, (*history).ofOrdered} {
		h, r := &history{Rand: rand.New(rand.NewPCG(1, 2)), ms: stampAt(now)}, newReplica(t)
		for range 200 {
			e := h.next(r, write)
			for n := 1; ; n++ {
				s := &failingAt{r.engine, n}
				_, err := r.tryOn(s, e)
				if s.n > 0 {
					break
				}
				require.ErrorIs(t, err, errDisk, "access %d of entry %d", n, h.index)
			}
			r.run(e)
		}
	}
}

// oneByOne refuses to read several records at once, as an engine does where they are large.
type oneByOne struct{ Storage }

func (oneByOne) MultiGet([][]byte, *engine.Page) error { return engine.ErrTooMuch }

// Whether it is too much depends on expired records, which replicas drop at different times.
func TestChangesAreTheSameWhenReadOneByOne(t *testing.T) {
	h, r := &history{Rand: rand.New(rand.NewPCG(1, 3)), ms: stampAt(now)}, newReplica(t)
	for range 100 {
		e := h.next(r, (*history).ofRecords)
		want, err := r.tryOn(r.engine, e)
		require.NoError(t, err)
		got, err := r.tryOn(oneByOne{r.engine}, e)
		require.NoError(t, err)
		require.Equal(t, want, got)
		r.run(e)
	}
}

func (r *replica) damage(k []byte) {
	var b engine.Batch
	b.PutHeader(k, record.Header{Index: 1}, []byte{0xff})
	require.NoError(r.t, r.engine.Apply(&b))
}

// By this error a replica is replaced, instead of answering from what it makes of the bytes.
func TestDamagedRowsAreCorruption(t *testing.T) {
	clearing := plainStep(kv.ActRemoveRange, "k")
	clearing.End = key.AppendOrdered(nil, "z")
	orderedKey := append(key.AppendRow(nil, 0, key.RowRecord), clearing.Key...)
	repeated := &kv.Update{Once: kv.Once{UntilMS: 1}, Steps: []kv.Step{clearing}}
	for w, k := range map[kv.Write][]byte{
		plainAdd():                       []byte(account),
		inTxn(1, kv.TxnWrite):            []byte(account),
		inTxn(1, kv.TxnRollForward):      LockRow.Key([]byte(account)),
		inTxn(1, kv.TxnCommit):           MonitorRow.Key([]byte(account)),
		steps(plainStep(kv.ActPut, "k")): orderedKey,
		steps(clearing):                  orderedKey,
		repeated:                         append(key.AppendRow(nil, 0, key.RowOnce), make([]byte, 16)...),
	} {
		r := newReplica(t)
		r.damage(k)
		_, err := r.tryOn(r.engine, entry(command.Header{}, w))
		require.ErrorIs(t, err, engine.ErrCorruption, "%+v", w)
	}
	for _, k := range [][]byte{dropsKey, indexesKey, sweepKey} {
		r := newReplica(t)
		r.do(plainAdd())
		r.damage(k)
		_, err := Load(r.engine, key.AllSlots)
		_, passErr := LoadPass(r.engine)
		require.ErrorIs(t, errors.Join(err, passErr), engine.ErrCorruption, "%q", k)
	}
}
