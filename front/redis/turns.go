package redis

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// Servers take turns at running scripts on a key, or the one nearest to the leader would always win. The leader's
// server keeps the order. A turn only saves attempts: a commit is guarded, so a server that gets none goes on without.
//
//	question: takeTurn or endTurn │ ticket u64 │ table u32 │ hash of the key u64
const (
	turnTopic         = "redis take turn"
	takeTurn, endTurn = 1, 2
	turnQuestionLen   = 1 + 8 + 4 + 8

	// turnTime ends the turn of a server that has died. It is longer than a script may compute.
	turnTime = 2500 * time.Millisecond
	// turnPatience bounds the wait for a turn.
	turnPatience = 3 * time.Second
)

// turns are the lines of the keys whose shards this server leads.
type turns struct {
	o *Options

	mu    sync.Mutex
	lines map[string][]*ticket // none is empty, and the first ticket has the turn
}

type ticket struct {
	number  string
	granted chan struct{}
	expiry  *time.Timer // set with the grant
}

func (t *turns) init(o *Options) {
	t.o, t.lines = o, map[string][]*ticket{}
	o.Router.Answer(turnTopic, t.answer)
}

// take waits for the turn of a key, and returns the function that ends it.
func (t *turns) take(table int32, hashKey []byte) (end func()) {
	hash := key.Hash(hashKey, nil)
	subject := binary.BigEndian.AppendUint64(nil, rand.Uint64())
	subject = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(subject, uint32(table)), hash)
	taking, ending := append([]byte{takeTurn}, subject...), append([]byte{endTurn}, subject...)
	leader := t.o.Router.ShardAt(table, key.SlotOf(hash)).Leader
	if leader == "" {
		t.answer(taking)
		return func() { t.answer(ending) }
	}
	ask := func(question []byte) {
		ctx, cancel := context.WithTimeout(context.Background(), turnPatience)
		defer cancel()
		_, _ = t.o.Router.Ask(ctx, leader, turnTopic, question) // see above
	}
	ask(taking)
	return func() { go ask(ending) } // which ends by its timeout, or with the router's connections
}

func (t *turns) answer(question []byte) []byte {
	if len(question) != turnQuestionLen {
		return nil
	}
	number, line := string(question[1:9]), string(question[9:])
	if question[0] == endTurn {
		t.leave(line, number)
		return nil
	}
	select {
	case <-t.join(line, number):
	case <-time.After(turnPatience):
		t.leave(line, number)
	}
	return nil
}

func (t *turns) join(line, number string) (granted <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := &ticket{number: number, granted: make(chan struct{})}
	t.lines[line] = append(t.lines[line], own)
	t.grantLocked(line)
	return own.granted
}

func (t *turns) leave(line, number string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines[line] = slices.DeleteFunc(t.lines[line], func(other *ticket) bool {
		if other.number == number && other.expiry != nil {
			other.expiry.Stop()
		}
		return other.number == number
	})
	t.grantLocked(line)
}

// grantLocked gives the turn to the first of a line, unless it has it.
func (t *turns) grantLocked(line string) {
	if len(t.lines[line]) == 0 {
		delete(t.lines, line)
	} else if first := t.lines[line][0]; first.expiry == nil {
		first.expiry = time.AfterFunc(turnTime, func() { t.leave(line, first.number) })
		close(first.granted)
	}
}
