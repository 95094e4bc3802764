package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

func paced(source string, messages ...*raftpb.Message) raftpb.MessageBatch {
	b := raftpb.MessageBatch{SourceAddress: source, BinVer: raftio.TransportBinVersion, DeploymentId: 7}
	for _, m := range messages {
		b.Requests = append(b.Requests, *m)
	}
	return b
}

func TestPacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type handed struct {
			raftpb.MessageBatch
			when time.Duration
		}
		got := make(chan handed, 8)
		learned := map[uint64]string{}
		began := time.Now()
		p := &pacer{
			tick: 100 * time.Millisecond, deployment: 7,
			handle: func(b raftpb.MessageBatch) {
				b.Requests = append([]raftpb.Message(nil), b.Requests...) // its memory is used again
				got <- handed{b, time.Since(began)}
			},
			learn: func(_, replicaID uint64, target string) { learned[replicaID] = target },
		}
		ctx, stop := context.WithCancel(t.Context())
		ticks := []raftpb.Message{localMessage(1, 2, localTick)}
		done := make(chan struct{})
		go func() {
			defer close(done)
			p.run(ctx, func(_ context.Context, out []raftpb.Message) []raftpb.Message {
				out, ticks = append(out, ticks...), nil
				return out
			})
		}()

		beat := message(raftpb.Heartbeat, 1, 2, 3)
		answer := message(raftpb.HeartbeatResp, 3, 2, 3)
		read := hinted(message(raftpb.Heartbeat, 1, 2, 3), 5)
		entry := message(raftpb.Replicate, 1, 2, 3)
		now := p.hold(paced("a", beat, read, entry))
		require.Equal(t, []raftpb.Message{*read, *entry}, now.Requests, "nobody waits for the rest")
		require.Equal(t, "a", now.SourceAddress)
		require.Empty(t, p.hold(paced("b", answer)).Requests)
		require.Empty(t, got)

		time.Sleep(p.tick)
		synctest.Wait()
		require.Len(t, got, 1, "one batch for both senders")
		b := <-got
		require.Equal(t, []raftpb.Message{*beat, *answer, localMessage(1, 2, localTick)}, b.Requests, "before the tick")
		require.Equal(t, p.tick, b.when)
		require.EqualValues(t, 7, b.DeploymentId)
		require.Empty(t, b.SourceAddress)
		require.Equal(t, map[uint64]string{1: "a", 3: "b"}, learned)

		time.Sleep(10 * p.tick)
		synctest.Wait()
		require.Empty(t, got, "nothing was held")
		for i := range 3 {
			p.hold(paced("a", message(raftpb.Heartbeat, 1, 2, uint64(10+i))))
			time.Sleep(p.tick)
			synctest.Wait()
			require.Len(t, got, 1)
			require.EqualValues(t, 10+i, (<-got).Requests[0].Term)
		}
		stop()
		<-done
	})
}

// What does not fit, and what dragonboat will refuse, is not held.
func TestPacerLimits(t *testing.T) {
	p := &pacer{deployment: 7, learn: func(uint64, uint64, string) {}}
	beat := message(raftpb.Heartbeat, 1, 2, 3)
	for range paceLimit {
		require.Empty(t, p.hold(paced("a", beat)).Requests)
	}
	require.Len(t, p.hold(paced("a", beat)).Requests, 1)

	p = &pacer{deployment: 7, learn: func(uint64, uint64, string) {}}
	strange := paced("a", beat)
	strange.BinVer++
	require.Len(t, p.hold(strange).Requests, 1)
}
