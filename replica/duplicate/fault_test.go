package duplicate

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/shard"
)

// tapped stands between a sender and its world, on both sides.
type tapped struct {
	*world
	// call is told each call by name, and may fail it. Calls with an effect are announced again
	// after it, which stands for a lost answer. It runs under world.mu, and so does answer.
	call func(name string) error
	// answer may change what the other cluster says.
	answer  func(*kv.Duplicate, *toolapi.Duplicated)
	applied chan struct{}
}

func (w *world) tap() *tapped {
	p := &tapped{world: w, applied: make(chan struct{}, 1)}
	w.target.Source = p
	w.connectWith(func() (remote, error) { return p, p.at("connect") })
	return p
}

func (p *tapped) at(name string) error {
	defer p.lock()()
	if p.call == nil {
		return nil
	}
	return p.call(name)
}

// count returns a map that counts the calls from now on.
func (p *tapped) count() map[string]int {
	calls := map[string]int{}
	p.call = func(name string) error {
		calls[name]++
		return nil
	}
	return calls
}

// failing fails all calls of one name from now on.
func (p *tapped) failing(which string) {
	p.call = func(name string) error {
		if name == which {
			return errCut
		}
		return nil
	}
}

func (p *tapped) Applied() <-chan struct{}     { return p.applied }
func (p *tapped) ReadBarrier(done func(error)) { done(p.at("barrier")) }
func (p *tapped) PushClock(done func(error))   { done(p.at("push")) }

func (p *tapped) ChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	if err := p.at("changes"); err != nil {
		return shard.Changes{}, err
	}
	return p.world.ChangesAfter(at, maxBytes)
}

func (p *tapped) MarkedChangesAfter(at feed.Position, maxBytes int) (shard.Changes, error) {
	return p.ChangesAfter(at, maxBytes)
}

func (p *tapped) CopyPart(from []byte, maxBytes int) (shard.Part, error) {
	if err := p.at("part"); err != nil {
		return shard.Part{}, err
	}
	return p.world.CopyPart(from, maxBytes)
}

func (p *tapped) Sent(id uint64) ([]byte, error) {
	if err := p.at("load"); err != nil {
		return nil, err
	}
	return p.world.Sent(id)
}

func (p *tapped) NoteSent(id uint64, cursor []byte, done func(error)) {
	err := p.at("note")
	if err == nil {
		p.world.NoteSent(id, cursor, func(error) {})
		err = p.at("noted")
	}
	done(err)
}

func (p *tapped) Duplicate(
	ctx context.Context, slot uint16, sender uint64, d *kv.Duplicate,
) (toolapi.Duplicated, error) {
	if err := p.at("send"); err != nil {
		return toolapi.Duplicated{}, err
	}
	out, err := p.world.Duplicate(ctx, slot, sender, d)
	if p.answer != nil {
		p.mu.Lock()
		p.answer(d, &out)
		p.mu.Unlock()
	}
	return out, cmp.Or(err, p.at("sent"))
}

func (p *tapped) DuplicateToPegasus(ctx context.Context, id int8, changes []feed.Change) error {
	if err := p.at("send"); err != nil {
		return err
	}
	return cmp.Or(p.world.DuplicateToPegasus(ctx, id, changes), p.at("sent"))
}

func (p *tapped) Partitions(context.Context) (int, error) { return 1, p.at("partitions") }

// Each call of a short life fails in turn: in the beginning, the copy, the feed and a change of
// leader. No record may be lost, and no passing failure may cost a second beginning.
func TestAnyCallMayFail(t *testing.T) {
	for _, to := range []setting.Duplication{toArion, {PegasusID: 2}} {
		for n, reached := 0, true; reached; n++ {
			inWorld(t, to, func(t *testing.T, w *world) {
				calls, failed := 0, ""
				w.tap().call = func(name string) error {
					if calls++; calls != n+1 {
						return nil
					}
					failed = name
					return errCut
				}
				w.put(0, "copied")
				w.run(2 * pause)
				began := decodeCursor(w.cursor).BeganMS
				w.put(1, "followed")
				w.run(look)
				w.runner.Tick(nil)
				w.put(2, "sent by the next leader")
				w.run(2 * pause)

				require.Equal(t, w.records, w.there, "call %d, %s", n, failed)
				require.Equal(t, began, decodeCursor(w.cursor).BeganMS, "call %d, %s", n, failed)
				reached = failed != ""
			})
		}
	}
}

// A destination that is down is tried once a second, and costs one line in the log per outage.
func TestOutageIsRetriedCalmlyAndLoggedOnce(t *testing.T) {
	inWorld(t, toArion, func(t *testing.T, w *world) {
		logged := test.NewLocal(w.runner.log.Logger)
		w.shards = 1
		for outages := 1; outages <= 2; outages++ {
			attempts := 0
			w.fail = func(uint16) error {
				attempts++
				return errCut
			}
			w.put(outages, "waits")
			w.run(time.Minute)
			require.InDelta(t, 60, attempts, 1)
			require.Len(t, logged.AllEntries(), outages)

			w.fail = nil
			require.Empty(t, w.run(5*time.Second).Error)
		}
	})
}

// Passing over changes that cannot be read would let the two tables differ without a sign.
func TestUnreadableChangesHoldTheDuplicationUp(t *testing.T) {
	for _, to := range []setting.Duplication{toArion, toPegasus} {
		inWorld(t, to, func(t *testing.T, w *world) {
			w.run(time.Second)
			w.put(0, "cut short")
			w.batches[0] = w.batches[0][:len(w.batches[0])-3]
			w.put(1, "behind it")

			require.NotEmpty(t, w.run(time.Minute).Error)
			require.Empty(t, w.there)
			require.Zero(t, decodeCursor(w.cursor).At.Version)
		})
	}
}
