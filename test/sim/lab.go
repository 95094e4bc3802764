package sim

import (
	"context"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
)

// A lab is a run without random faults or concurrent clients, on tables with one replica. Every call must succeed, so
// its result is known exactly. The first failure ends the run, and later calls do nothing.
type lab struct {
	*run
	databases map[place]int // for Redis's clients
}

// inLab runs an experiment at a scale, and returns its first failure.
func inLab(t *testing.T, seed uint64, s scale, journal io.Writer, experiment func(*lab)) (err error) {
	s.use()
	cluster.Simulate(t, seed, func(t *testing.T, w *cluster.World) {
		l := &lab{newRun(t, w, seed, journal), map[place]int{}}
		defer l.faults.Wait()
		defer l.fail(nil)
		experiment(l)
		err = context.Cause(l.ctx)
	})
	return err
}

// succeeds ends the run unless err is nil, and reports whether it goes on.
func (l *lab) succeeds(err error) bool {
	if err != nil {
		l.fail(violated("command succeeds", "%v", err))
	}
	return l.ctx.Err() == nil
}

// command runs a line of the shell.
func (l *lab) command(s *site, format string, args ...any) *reply {
	if l.ctx.Err() != nil {
		return new(reply)
	}
	said := l.shell(s, format, args...)
	if !said.ok() {
		l.succeeds(fmt.Errorf("%v", said))
	}
	return said
}

// await waits until a check holds.
func (l *lab) await(check string, look func() error) {
	if err := l.within(settleBound, check, look); err != nil {
		l.fail(err)
	}
}

func (p place) table() *client.Table { return p.site.clients[operator].Table(p.name) }

// redis runs a command on a table, or several as a transaction, through a server or else through any.
func (l *lab) redis(at place, server string, commands ...string) []string {
	if l.databases[at] == 0 {
		l.databases[at] = l.freshNumber()
		l.command(at.site, "envs set redis.database %d --table %s", l.databases[at], at.name)
		l.sleep(2 * time.Second) // until all servers know
	}
	var split [][]string
	for _, command := range commands {
		split = append(split, strings.Fields(command))
	}
	ctx, cancel := context.WithTimeout(l.ctx, commandTimeout)
	defer cancel()
	d := &redisDoor{site: at.site, server: server, database: l.databases[at], random: l.random}
	defer d.close()
	var texts []string
	err := d.connect(ctx)
	switch {
	case err != nil:
	case len(split) == 1:
		texts, err = d.do(ctx, split[0]...)
	default:
		texts, err = d.exec(ctx, split...)
	}
	l.note("  %v> %.300s: %v %v", at, strings.Join(commands, "; "), texts, err)
	l.succeeds(err)
	return texts
}

// hset returns the command that gives the first fields of a hash a value.
func hset(hashKey string, fields int, value any) string {
	command := "HSET " + hashKey
	for i := range fields {
		command += fmt.Sprint(" ", cellName(i), " ", value)
	}
	return command
}

// fields reads the first fields of a hash at one moment. An absent field has no version.
func (l *lab) fields(at place, hashKey string, n int) []client.Versioned {
	var gets []client.Mutation
	for i := range n {
		gets = append(gets, client.GetMutation([]byte(cellName(i))))
	}
	result, err := at.table().Transaction().Then([]byte(hashKey), gets...).Commit(l.ctx)
	if !l.succeeds(err) {
		return make([]client.Versioned, n)
	}
	return result.Records
}

// slowDown has each sync of a server's log take some time, so that passes last, until undo is called.
func (l *lab) slowDown(s *site, server string, each time.Duration) (undo func()) {
	ctx, undo := context.WithCancel(l.ctx)
	s.Disk(server).DelaySyncs(func(path string) {
		if logSegment.MatchString(filepath.ToSlash(path)) && !holdsLock() {
			sleep(ctx, each)
		}
	})
	return undo
}

// restoreTo restores a table beside itself: to a moment, or with the zero time from its last backup.
func (l *lab) restoreTo(from place, moment time.Time) place {
	to, until := place{from.site, l.freshName("restored")}, ""
	if !moment.IsZero() {
		until = "--until " + moment.UTC().Format(time.RFC3339Nano)
		l.sleep(archiveLag - time.Since(moment))
	}
	l.command(from.site, "backup restore %s %s --as %s %s --wait", from.site.backups(), from.name, to.name, until)
	return to
}

// splitFirst splits the first shard of a table.
func (l *lab) splitFirst(at place) {
	l.command(at.site, "shard split %s.0", at.name)
	l.command(at.site, "job wait split:%s.0", at.name)
}

// duplicateTo sends a table to a new table of its name in another cluster.
func (l *lab) duplicateTo(from place, s *site) place {
	l.command(from.site, "dup add %s --to %s", from.name, strings.Join(s.Metas(), ","))
	return place{s, from.name}
}

// tornKeys returns the hash keys that `dup torn` lists as arrived. known is false if it cannot tell.
func (l *lab) tornKeys(at place) (hashKeys map[string]bool, known bool) {
	all, err := at.site.admin.TornTransactions(l.ctx, at.name)
	hashKeys = map[string]bool{}
	for _, torn := range all {
		for _, hashKey := range torn.Arrived {
			hashKeys[string(hashKey)] = true
		}
	}
	return hashKeys, err == nil
}

// load stores records by a bulk load.
func (l *lab) load(at place, loaded content) {
	folder := l.freshName("load")
	l.succeeds(writeLoad(at.site.BackupDir()+"/"+folder, loaded))
	l.command(at.site, "bulk_load start %s file:%s --wait", at.name, folder)
}

// keysIn returns n hash keys within some slots.
func keysIn(prefix string, slots key.Slots, n int) (hashKeys []string) {
	for i := 0; len(hashKeys) < n; i++ {
		if name := prefix + strconv.Itoa(i); slots.Has(key.SlotOf(key.Hash([]byte(name), nil))) {
			hashKeys = append(hashKeys, name)
		}
	}
	return hashKeys
}

// reportTime is how long after its start a duplication can vouch for transactions.
const reportTime = 22 * time.Second

// cutApart cuts the links between two groups of servers.
func (l *lab) cutApart(a *site, these []string, b *site, those []string) (undo func()) {
	return strike{run: l.run}.setLinks(a.hosts(these), b.hosts(those), true, memnet.Link{Cut: true})
}

// A follower keeps the records that the feed of a table gives it.
type follower struct {
	*crew
	mu   sync.Mutex
	kept map[[2]string]client.Versioned
}

// follow starts a follower, which has to be stopped.
func (l *lab) follow(at place) *follower {
	f := &follower{crew: newCrew(l.ctx), kept: map[[2]string]client.Versioned{}}
	changes, err := at.table().Changes(f.ctx, client.ChangesOptions{Copy: true})
	if !l.succeeds(err) {
		return f
	}
	f.Go(func() {
		defer func() { _ = changes.Close() }() // it reports no error
		for c, err := range changes.All() {
			if f.ctx.Err() != nil || !l.succeeds(err) {
				return
			}
			f.take(&c)
		}
	})
	return f
}

func (f *follower) take(c *client.Change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch name := [2]string{string(c.HashKey), string(c.SortKey)}; c.Kind {
	case client.ChangePut:
		f.kept[name] = client.Versioned{Value: c.Value, Version: c.Version, Expires: c.Expires, Written: c.Written}
	case client.ChangeDelete:
		delete(f.kept, name)
	default:
		maps.DeleteFunc(f.kept, func(name [2]string, r client.Versioned) bool {
			return c.Wipes([]byte(name[0]), []byte(name[1]), r.Written)
		})
	}
}

// fields is like lab.fields, but has expired records too.
func (f *follower) fields(hashKey string, n int) (all []client.Versioned) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range n {
		all = append(all, f.kept[[2]string{hashKey, cellName(i)}])
	}
	return all
}
