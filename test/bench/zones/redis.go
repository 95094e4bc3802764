//go:build linux

package zones

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/load"
)

const forRedis = setting.RedisDatabase + "=0"

// exchange sends some commands at once, and waits for their replies.
type exchange func(commands ...[]string) error

// withRedis connects to a server from its own zone.
func (s *site) withRedis(ctx context.Context, v *server, use func(exchange) error) error {
	nc, err := s.hosts[v.Zone].Dial(ctx, "tcp", v.address())
	if err != nil {
		return err
	}
	defer nc.Close()
	in := bufio.NewReader(nc)
	return use(func(commands ...[]string) error {
		var out []byte
		for _, words := range commands {
			out = load.AppendCommand(out, words...)
		}
		_, err := nc.Write(out)
		err = cmp.Or(err, nc.SetDeadline(time.Now().Add(waitTimeout)))
		for range commands {
			err = cmp.Or(err, load.ReadReply(in))
		}
		return err
	})
}

func (s *site) pipelines(ctx context.Context) error {
	if err := s.create(ctx, table, 4, forRedis); err != nil {
		return err
	}
	var sets, gets [][]string
	for n := range 100 {
		sets, gets = append(sets, []string{"SET", fmt.Sprint("key", n), "value"}), append(gets, []string{"GET", fmt.Sprint("key", n)})
	}
	return s.withRedis(ctx, s.replicas[0], func(send exchange) error {
		for _, commands := range [][][]string{sets, sets[:7], gets} {
			trips, err := s.trips(func() error { return send(commands...) })
			if err != nil {
				return err
			}
			s.row(fmt.Sprintf("pipeline of %d `%s`s", len(commands), commands[0][0]), "≤ 4", "%.1f trips", trips)
		}
		return nil
	})
}

// counters has two clients in each zone repeat a pipeline on two shared counters and 32 keys of their zone.
func (s *site) counters(ctx context.Context) error {
	if err := s.create(ctx, table, 2, forRedis); err != nil {
		return err
	}
	slowest := make([]time.Duration, len(s.replicas))
	_, err := load.Plan{Callers: len(s.replicas), Records: 1, Length: s.length}.Run(ctx, func(c *load.Caller) error {
		v := s.replicas[c.Number]
		commands := [][]string{{"INCR", "hits"}, {"INCR", "bytes"}}
		for n := range 32 {
			commands = append(commands, []string{"SET", fmt.Sprint(v.Zone, n), "value"})
		}
		return s.withRedis(ctx, v, func(send exchange) error {
			return c.Repeat(func(int) error {
				began := time.Now()
				err := send(commands...)
				slowest[c.Number] = max(slowest[c.Number], time.Since(began))
				return err
			})
		})
	})
	if err == nil {
		s.row("slowest pipeline on shared counters", "< 30", "%.1f trips", float64(slices.Max(slowest))/float64(s.trip))
	}
	return err
}

// limiter reads its key before it writes it.
const limiter = `local used = tonumber(redis.call('GET', KEYS[1]) or '0')
redis.call('SET', KEYS[1], used + 1, 'EX', 60)
return used`

func (s *site) scripts(ctx context.Context) error {
	if err := s.create(ctx, table, 1, forRedis, ledInA); err != nil {
		return err
	}
	var rates []float64
	for _, through := range [][]*server{s.replicas[:1], s.replicas} {
		r, err := load.Plan{Callers: 18, Records: 1, Length: s.length}.Run(ctx, func(c *load.Caller) error {
			return s.withRedis(ctx, through[c.Number%len(through)], func(send exchange) error {
				return c.Repeat(func(int) error { return send([]string{"EVAL", limiter, "1", "limit"}) })
			})
		})
		if err != nil {
			return err
		}
		rates = append(rates, r.PerSecond)
	}
	s.row("scripts on one key through six servers, against one beside the leader", "≥ ×0.7", "×%.2f of %.0f a second", rates[1]/rates[0], rates[0])
	return nil
}
