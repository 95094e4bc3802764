package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/metadata"

	wire "github.com/arionkv/arion/idl/oxia"
)

// maxUnderWay bounds the calls of a load that goes by a rate. Others wait, and that counts.
const maxUnderWay = 256

var value = make([]byte, 64)

func (b *bench) key() string { return "key-" + strconv.Itoa(rand.IntN(b.records)) }

func (b *bench) put(ctx context.Context, k string) error {
	_, err := b.Write(ctx, &wire.WriteRequest{Shard: &b.shard, Puts: []*wire.PutRequest{{Key: k, Value: value}}})
	return err
}

func (b *bench) get(ctx context.Context, n int) error {
	q := &wire.ReadRequest{Shard: &b.shard}
	for range n {
		q.Gets = append(q.Gets, &wire.GetRequest{Key: b.key(), IncludeValue: true})
	}
	s, err := b.Read(ctx, q)
	for err == nil {
		_, err = s.Recv()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func (b *bench) puts(ctx context.Context) error {
	s, err := b.WriteStream(metadata.AppendToOutgoingContext(ctx, "namespace", b.namespace, "shard-id", fmt.Sprint(b.shard)))
	done, begin := 0, time.Now()
	for sent := 1; err == nil && time.Since(begin) < b.length; sent++ {
		q := &wire.WriteRequest{Shard: &b.shard}
		for range b.batch {
			q.Puts = append(q.Puts, &wire.PutRequest{Key: b.key(), Value: value})
		}
		if err = s.Send(q); err == nil && sent >= b.workers {
			_, err = s.Recv()
			done += b.batch
		}
	}
	fmt.Printf("%.0f puts/s\n", float64(done)/time.Since(begin).Seconds())
	return err
}

func (b *bench) gets(ctx context.Context) error {
	var group errgroup.Group
	var done atomic.Int64
	begin := time.Now()
	for range b.workers {
		group.Go(func() (err error) {
			for err == nil && time.Since(begin) < b.length {
				err = b.get(ctx, b.batch)
				done.Add(int64(b.batch))
			}
			return err
		})
	}
	err := group.Wait()
	fmt.Printf("%.0f gets/s\n", float64(done.Load())/time.Since(begin).Seconds())
	return err
}

// paced makes n calls, evenly spread over a time, and gives the first error.
func paced(n int, over time.Duration, call func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(maxUnderWay)
	begin := time.Now()
	for i := range n {
		time.Sleep(time.Until(begin.Add(over / time.Duration(n) * time.Duration(i))))
		group.Go(func() error { return call(i) })
	}
	return group.Wait()
}

func (b *bench) count() int { return max(1, int(b.length.Seconds()*float64(b.rate))) }

func (b *bench) notify(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	s, err := b.GetNotifications(ctx, &wire.NotificationsRequest{Shard: b.shard})
	if err == nil {
		_, err = s.Recv()
	}
	if err != nil {
		return err
	}
	answered, notified := make([]time.Time, b.count()), map[string]time.Time{}
	group.Go(func() error {
		return paced(len(answered), b.length, func(i int) error {
			defer func() { answered[i] = time.Now() }()
			return b.put(ctx, strconv.Itoa(i))
		})
	})
	group.Go(func() error {
		for len(notified) < len(answered) {
			batch, err := s.Recv()
			if err != nil {
				return err
			}
			for _, n := range batch.Notifications {
				if _, err := strconv.Atoi(n.GetKey()); err == nil {
					notified[n.GetKey()] = time.Now()
				}
			}
		}
		return nil
	})
	if err := group.Wait(); err != nil {
		return err
	}
	delays := make([]time.Duration, len(answered))
	for i, at := range answered {
		delays[i] = max(0, notified[strconv.Itoa(i)].Sub(at))
	}
	slices.Sort(delays)
	fmt.Printf("%d notifications, p50 %v, p99 %v\n", len(delays), delays[len(delays)/2], delays[len(delays)*99/100])
	return nil
}

func (b *bench) keepSessions(ctx context.Context) error {
	ids, begin := make([]int64, b.sessions), time.Now()
	err := paced(len(ids), 0, func(i int) error {
		s, err := b.CreateSession(ctx, &wire.CreateSessionRequest{Shard: b.shard, SessionTimeoutMs: uint32(b.timeout.Milliseconds()), ClientIdentity: "bench"})
		ids[i] = s.GetSessionId()
		return err
	})
	if err != nil {
		return err
	}
	fmt.Printf("%d sessions opened in %v\n", len(ids), time.Since(begin))
	return paced(int(10*float64(len(ids))*b.length.Seconds()/b.timeout.Seconds()), b.length, func(i int) error {
		_, err := b.KeepAlive(ctx, &wire.SessionHeartbeat{Shard: b.shard, SessionId: ids[i%len(ids)]})
		return err
	})
}

// steady sends puts and gets in turn, one in a request.
func (b *bench) steady(ctx context.Context) error {
	var failed atomic.Int64
	took, begin := make([]time.Duration, b.count()), time.Now()
	err := paced(len(took), b.length, func(i int) (err error) {
		sent := time.Now()
		if i%2 == 0 {
			err = b.put(ctx, b.key())
		} else {
			err = b.get(ctx, 1)
		}
		if took[i] = time.Since(sent); err != nil {
			failed.Add(1)
		}
		return err
	})
	fmt.Printf("%.0f operations/s, %d failed, the slowest took %v\n", float64(len(took))/time.Since(begin).Seconds(), failed.Load(), slices.Max(took))
	return err
}
