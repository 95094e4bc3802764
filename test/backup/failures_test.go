package backup_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

var errInjected = errors.New("injected failure")

// failures fails one step of each run: the first that has not failed in an earlier one. Requests run in
// parallel, so a step is known by its object and by how often the run has taken it.
type failures struct {
	mu     sync.Mutex
	failed map[string]bool
	taken  map[string]int // nil outside of a run, and after its failure
	last   string
}

func (f *failures) step(ctx context.Context, step, name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.taken == nil {
		return ctx.Err()
	}
	if dir, _, _ := strings.Cut(name, "/"); dir != "changes" { // other names differ from run to run
		name = dir
	}
	f.taken[step+name]++
	which := fmt.Sprintf("%s %s #%d", step, name, f.taken[step+name])
	if f.failed[which] {
		return ctx.Err()
	}
	f.failed[which], f.last, f.taken = true, which, nil
	return errInjected
}

// inTurn repeats a command until it meets no new step. Each run must name the failure, or else pass check,
// which is given the failed step and the output.
func (f *failures) inTurn(x *fixture, line string, check func(story string)) {
	for runs, refused := 0, 0; ; runs++ {
		require.Less(x, runs, 200, "each run has new steps")
		f.mu.Lock()
		if runs == 0 {
			f.failed = map[string]bool{}
		}
		f.taken, f.last = map[string]int{}, ""
		f.mu.Unlock()
		out, ok := x.try(line)
		f.mu.Lock()
		failed := f.last
		f.taken = nil
		f.mu.Unlock()
		if ok {
			check(failed + ": " + out)
		} else {
			refused++
			require.Contains(x, out, errInjected.Error(), failed)
			require.NotContains(x, out, "without --until", "%s says nothing about the archive", failed)
			require.False(x, backup.TellsOfDamage(out), "%s: %s", failed, out)
		}
		if failed == "" {
			require.NotZero(x, refused)
			x.Logf("%d steps failed, and %d of them the command: %s", runs, refused, line)
			return
		}
	}
}

const accounts = 4

// tornMoment makes transactions that keep the sum of all accounts at 0. It returns a time at which the
// last had reached only some of its shards.
func (f *fixture) tornMoment(table *client.Table) (moment time.Time) {
	changes, err := table.Changes(f.ctx, client.ChangesOptions{})
	require.NoError(f, err)
	defer func() { require.NoError(f, changes.Close()) }()
	const transactions = 2
	for range transactions {
		time.Sleep(6 * time.Second) // for another page of the archive
		x := table.Transaction()
		for i, amount := range [accounts]int64{1, 2, 4, -7} {
			x.Then(fmt.Append(nil, "account", i), client.IncrMutation(nil, amount))
		}
		_, err := x.Commit(f.ctx)
		require.NoError(f, err)
	}
	seen := 0
	for c, err := range changes.All() {
		require.NoError(f, err)
		if c.Stamp.After(moment) {
			moment = c.Stamp
		}
		if seen++; seen == transactions*accounts {
			break
		}
	}
	return moment.Add(-time.Millisecond)
}

func balances(transactions int) map[string]string {
	all := map[string]string{"saved/": "before the backup"}
	for i, amount := range [accounts]int{1, 2, 4, -7} {
		if transactions > 0 {
			all[fmt.Sprint("account", i, "/")] = strconv.Itoa(transactions * amount)
		}
	}
	return all
}

// Whichever request to the store fails, a backup or a restore is right, or ends with that error.
func TestEachRequestFailsInTurn(t *testing.T) {
	skip.IfShort(t)
	var faults failures
	sound := newBucket()
	serveBuckets(t, map[string]store.Store{"sound": sound, "faulty": bucket{sound.objects, faults.step}})
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		f := fixtureOf(t, w.Start(cluster.Options{Replicas: 2, Log: io.Discard}))
		w.Net.SetLatency(2 * time.Millisecond) // so that the shards of a transaction store it at different times
		f.must("create bank -r 2 -e storage.shards=2,changes.keep=3600,changes.archive=s3://sound")
		bank := f.admin.Client().Table("bank")
		require.NoError(t, bank.Set(f.ctx, []byte("saved"), nil, []byte("before the backup")))
		f.must("backup create s3://sound bank --wait") // before the table's first transaction
		until := " --until " + f.tornMoment(bank).UTC().Format(time.RFC3339Nano)
		time.Sleep(20 * time.Second)
		require.Contains(t, f.must("backup restore s3://sound bank --dry-run"+until), "transactions of")

		const restore = " bank --as copy -r 1 --wait"
		copyHas := func(want map[string]string) func(string) {
			return func(story string) {
				c := f.c.Connect() // an earlier client knows an earlier copy
				require.Equal(t, want, f.records(c.Table("copy")), story)
				require.NoError(t, c.Close())
				f.must("drop copy -r 1")
			}
		}
		faults.inTurn(f, "backup restore s3://faulty"+restore+until, copyHas(balances(1)))
		faults.inTurn(f, "backup restore s3://faulty bank --until latest --dry-run", func(story string) {
			require.Contains(t, story, "and its archive")
		})
		faults.inTurn(f, "backup restore s3://faulty"+restore, copyHas(balances(0)))

		f.must("envs del changes.archive --table bank") // each copy would add its archive to the steps of retention
		time.Sleep(10 * time.Second)
		for _, o := range sound.below("changes/") {
			sound.objects.Delete(o.Name)
		}
		want := balances(2)
		faults.inTurn(f, "backup create s3://faulty bank --keep 1 --wait", func(story string) {
			f.must("backup restore s3://sound" + restore)
			copyHas(want)(story)
			for _, list := range sound.below("garbage/") { // or each run would have more steps than the last
				sound.objects.Delete(list.Name)
			}
			want["saved/"] = time.Now().String() // so that the next backup has a file to send
			require.NoError(t, bank.Set(f.ctx, []byte("saved"), nil, []byte(want["saved/"])))
		})
	})
}
