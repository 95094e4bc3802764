package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/memnet"
)

// A strike is one fault on some servers of a site.
type strike struct {
	*site
	other   *site // nil if there is none
	run     *run
	random  *rand.Rand
	victims []string
	detail  string // the fault's own argument
}

// fault makes an action of a function that begins a fault and returns how to end it. The step
// returns at once, so the fault meets the steps that follow. Every fault ends by itself.
func fault(begin func(strike) (end func() error)) func(*run, args) error {
	return func(r *run, a args) error {
		s, random, tables, over := r.site(a[0]), r.newRandom(), r.inUse(), r.disturb()
		other := r.otherThan(s)
		r.faults.Go(func() {
			defer over()
			victims := r.choose(s, a[1], random)
			r.sleep(a.duration(2))
			for _, t := range tables {
				t.pace.hurry(faultRush)
			}
			r.sleep(time.Duration(random.Int64N(int64(faultRush / 20))))
			r.flurry(tables...)
			r.note("  a fault of %s begins on %v of %s", a[3], victims, s.name)
			end := begin(strike{s, other, r, random, victims, a[len(a)-1]})
			r.sleep(a.duration(3))
			if err := end(); err != nil {
				r.fail(err)
			}
			r.note("  the fault of %s ends on %v of %s", a[3], victims, s.name)
		})
		return nil
	}
}

// choose turns a word of aGroup into servers. If it cannot learn who leads, it takes any.
func (r *run) choose(s *site, whom string, random *rand.Rand) []string {
	replicas, metas := s.Replicas(), s.MetaNames()
	random.Shuffle(len(replicas), func(i, j int) { replicas[i], replicas[j] = replicas[j], replicas[i] })
	at := func(candidates []string, addr any) []string {
		i := slices.IndexFunc(candidates, func(name string) bool { return s.Addr(name) == addr })
		return []string{candidates[max(i, 0)]}
	}
	switch whom {
	case "leader":
		if shards := s.ask(r.ctx, "shard list").Rows; len(shards) > 0 {
			return at(replicas, pick(random, shards)["leader"])
		}
	case "meta-leader":
		rows := s.ask(r.ctx, "cluster metas").Rows
		if i := slices.IndexFunc(rows, func(row map[string]any) bool { return row["role"] == "leader" }); i >= 0 {
			return at(metas, rows[i]["address"])
		}
		return metas[:1]
	case "meta":
		return []string{pick(random, metas)}
	case "two-replicas":
		return replicas[:2]
	case "all-replicas":
		return replicas
	case "all-metas":
		return metas
	case "all":
		return append(metas, replicas...)
	}
	return replicas[:1]
}

// disturbances tells for how long nothing has disturbed the clusters.
type disturbances struct {
	mu     sync.Mutex
	active int
	ended  time.Time
}

// disturb notes a disturbance, until the returned function is called.
func (d *disturbances) disturb() (over func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active++
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.active, d.ended = d.active-1, time.Now()
	}
}

func (d *disturbances) undisturbedFor() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.active > 0 {
		return 0
	}
	return time.Since(d.ended)
}

// exclusive runs a fault that may end processes on those victims that have no other such fault.
// In the end it starts what does not run.
func (s strike) exclusive(begin, end func(name string)) func() error {
	victims := s.reserve(s.victims...)
	for _, name := range victims {
		begin(name)
	}
	return func() error {
		defer s.release(victims...)
		for _, name := range victims {
			end(name)
		}
		return s.start(victims...)
	}
}

func nothing(string) {}

func kill(s strike) func() error { return s.exclusive(func(name string) { s.Kill(name) }, nothing) }

func powerOff(s strike) func() error {
	return s.exclusive(func(name string) { s.PowerOff(name) }, nothing)
}

// crashMidway ends a server just before one of the next changes of its disk, and so in the middle of
// a split, a snapshot or a restore. Disks take no time, so no timed fault would land there.
func crashMidway(s strike) func() error {
	after := s.PowerOffAfter
	if s.detail == "kill" {
		after = s.KillAfter
	}
	return s.exclusive(func(name string) { after(name, 1+s.random.IntN(80)) }, func(name string) { after(name, 0) })
}

// stop shuts servers down. One whose log or apply is stuck is right to say that it could not finish.
func stop(s strike) func() error {
	return s.exclusive(func(name string) {
		delayed := s.delays.affect(name)
		err := s.TryStop(name)
		if err == nil {
			return
		}
		delayed = delayed || s.delays.affect(name)
		if !delayed || !strings.Contains(err.Error(), "raft did not release") {
			s.run.fail(violated("runs", "%s of %s does not stop: %v", name, s.name, err))
		}
	}, nothing)
}

func fillDisk(s strike) func() error {
	return s.exclusive(
		func(name string) { s.Disk(name).SetCapacity(s.Disk(name).Used()) },
		func(name string) { s.Disk(name).SetCapacity(0) })
}

func failDisk(s strike) func() error {
	return s.exclusive(func(name string) { s.Disk(name).Fail(syscall.EIO) }, func(name string) { s.Disk(name).Fail(nil) })
}

// refuseCheckpoints holds up splits, snapshots and backups.
func refuseCheckpoints(s strike) func() error {
	var undo []func()
	for _, name := range s.victims {
		undo = append(undo, s.engine(name).Add(faulty.Fault{Op: faulty.Checkpoint, Err: syscall.EPERM}))
	}
	return func() error {
		for _, f := range undo {
			f()
		}
		return nil
	}
}

// links is setLinks as a fault.
func (s strike) links(from, to []*memnet.Host, both bool, l memnet.Link) func() error {
	undo := s.setLinks(from, to, both, l)
	return func() error {
		undo()
		return nil
	}
}

// setLinks sets the links from some hosts to others, and the other way if both is set.
func (s strike) setLinks(from, to []*memnet.Host, both bool, l memnet.Link) (undo func()) {
	set := func(l memnet.Link) {
		for _, a := range from {
			for _, b := range to {
				if a != b {
					s.run.world.Net.SetLink(a, b, l)
				}
				if a != b && both {
					s.run.world.Net.SetLink(b, a, l)
				}
			}
		}
	}
	set(l)
	return func() { set(memnet.Link{}) }
}

// cut cuts a server off from the others. Unless told otherwise clients still reach it, which is the
// crueller case: a deposed leader goes on getting requests.
func cut(s strike) func() error {
	victims, others := s.hosts(s.victims), s.hosts(s.present(""))
	switch s.detail {
	case "in":
		victims, others = others, victims
	case "clients-too":
		others = append(others, s.clientHost)
	}
	return s.links(victims, others, s.detail != "in" && s.detail != "out", memnet.Link{Cut: true})
}

func cutSites(s strike) func() error {
	var others []*memnet.Host
	if s.other != nil {
		others = s.other.hosts(s.other.present(""))
	}
	return s.links(s.hosts(s.victims), others, true, memnet.Link{Cut: true})
}

// slow delays, loses, duplicates and reorders.
func slow(s strike) func() error {
	delay := args{s.detail}.duration(0)
	link := memnet.Link{Delay: delay / 2, Jitter: delay, Loss: 0.02, Duplicate: 0.1}
	return s.links(s.hosts(s.victims), append(s.hosts(s.present("")), s.clientHost), true, link)
}

// reset breaks all connections of the victims.
func reset(s strike) func() error {
	for _, victim := range s.hosts(s.victims) {
		for _, other := range append(s.hosts(s.present("")), s.clientHost) {
			s.run.world.Net.Reset(victim, other)
		}
	}
	return func() error { return nil }
}

// jumpClock sets one clock wrong at a time, since a cluster goes by the median.
func jumpClock(s strike) func() error {
	if !s.wrongClock.CompareAndSwap(false, true) {
		return func() error { return nil }
	}
	s.run.clocksWrong.Store(true)
	err := s.SetClock(s.victims[0], args{s.detail}.duration(0))
	return func() error {
		defer s.wrongClock.Store(false)
		return errors.Join(err, s.SetClock(s.victims[0], 0))
	}
}

func driftClock(s strike) func() error {
	rate, err := strconv.ParseFloat(s.detail, 64)
	s.run.clocksWrong.Store(true)
	s.SetDrift(s.victims[0], rate)
	return func() error {
		s.SetDrift(s.victims[0], 0)
		return err
	}
}
