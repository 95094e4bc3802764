package sim

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/engine/faulty"
)

// A damagedShard is a table of one shard, with a replica on every server, whose disks a test makes fail.
type damagedShard struct {
	*lab
	place
	id      int32
	servers []string // the first leader comes first
	written int
}

// withDamagedShard runs an experiment. Afterwards the shard must become whole, with all its records.
func withDamagedShard(t *testing.T, replicas int, experiment func(*damagedShard)) {
	var journal strings.Builder
	err := inLab(t, 1, realScale, &journal, func(l *lab) {
		s := l.startSite("a", 1, replicas)
		l.command(s, "table create t --shards 1 --replicas %d", replicas)
		d := &damagedShard{lab: l, place: place{s, "t"}}
		d.write(snapshotEntries + 20) // so that a new replica needs a snapshot
		l.sleep(5 * time.Second)
		shards, err := s.admin.Shards(l.ctx, "t")
		require.NoError(l.t, err)
		_, err = fmt.Sscanf(shards[0].Name, "%d.", &d.id)
		require.NoError(l.t, err)
		d.servers = s.named(append([]string{shards[0].Leader}, shards[0].Followers...))
		experiment(d)
		d.sleep(2 * repairDelay)
		d.awaitDoctor(func(said *reply) bool { return said.ok() && !said.mentions(errBadSector.Error(), "missing") })
		require.Len(l.t, l.command(s, "full_scan --table t --limit 1000").Rows, d.written)
		for _, server := range d.servers {
			require.Len(l.t, durable.Glob(s.Config(server).Node.Dir, "shards/*"), 1, "no copy is kept any more")
		}
	})
	require.NoError(t, err, "journal:\n%s", &journal)
}

func (d *damagedShard) write(records int) {
	for range records {
		d.written++
		d.succeeds(d.place.table().Set(d.ctx, fmt.Append(nil, d.written), nil, []byte("v")))
	}
}

// damage gives a replica a bad sector that nobody has read yet.
func (d *damagedShard) damage(replica int) (dir string, undo func()) {
	dirs, undo := d.failReads(d.site, d.servers[replica], d.id, faulty.Next, faulty.Checkpoint)
	return filepath.Dir(dirs[0]), undo
}

// damageVisibly is damage that the replica notices.
func (d *damagedShard) damageVisibly(replica int) (dir string, undo func()) {
	defer d.readReplicas(d.site, d.servers[replica])
	return d.damage(replica)
}

func (d *damagedShard) awaitDoctor(holds func(*reply) bool) (said *reply) {
	require.NoError(d.t, d.within(settleBound, "doctor tells", func() error {
		said = d.site.ask(d.ctx, "doctor --watch_for 0")
		if !holds(said) {
			return errors.New(said.String())
		}
		return nil
	}))
	return said
}

func (d *damagedShard) requireExists(dir string) {
	_, err := fsys.Stat(dir)
	require.NoError(d.t, err)
}

func TestRepairFindsTheLeadersUnreadDamage(t *testing.T) {
	withDamagedShard(t, 2, func(d *damagedShard) {
		d.damage(0)
		_, pass := d.damageVisibly(1)
		d.sleep(2 * repairDelay)
		d.write(snapshotEntries)
		pass()
	})
}

func TestRepairFindsDamageThatARestartHasHidden(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		d.damageVisibly(0)
		d.damageVisibly(1)
		_, passThird := d.damageVisibly(2)
		d.sleep(2 * repairDelay)
		for _, server := range d.servers[:2] {
			d.succeeds(errors.Join(d.site.TryStop(server), d.site.start(server)))
		}
		d.sleep(3 * repairDelay)
		passThird()
		d.sleep(repairDelay)
		require.Len(d.t, d.command(d.site, "full_scan --table t --limit 1000").Rows, d.written)
	})
}

func TestThreeNodesReplaceTwoDamagedReplicas(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		unread, _ := d.damage(0)
		reported, _ := d.damageVisibly(1)
		for range 3 * repairDelay / time.Second {
			d.write(1)
			d.sleep(time.Second)
		}
		d.succeeds(d.awaitReplacement(d.site, []string{unread, reported}))
	})
}

func TestTrashGivesWayToTheReplacement(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		dir, _ := d.damageVisibly(1)
		server := d.servers[1]
		lowWater := int64(d.site.Config(server).Replica.DiskLowWater)
		d.succeeds(durable.ReplaceFile(filepath.Join(dir, "ballast"), make([]byte, 30*lowWater)))
		disk := d.site.Disk(server)
		disk.SetCapacity(disk.Used() + 3*lowWater)
	})
}

func TestRepairDelayBeginsWhenTheFirstReplicaRecovers(t *testing.T) {
	withDamagedShard(t, 3, func(d *damagedShard) {
		_, passFirst := d.damageVisibly(0)
		_, passSecond := d.damageVisibly(1)
		third, passThird := d.damageVisibly(2)
		d.sleep(2 * repairDelay)
		passFirst()
		passSecond()
		d.sleep(repairDelay / 2)
		passThird()
		d.sleep(repairDelay)
		d.requireExists(third)
	})
}

func TestDoctorNamesTheErrorThatHasStoppedAShard(t *testing.T) {
	withDamagedShard(t, 1, func(d *damagedShard) {
		s := d.site
		_, pass := d.failReads(s, d.servers[0], d.id, failingReads["all"]...)
		require.False(d.t, d.shell(s, "incr counter n --table t").ok())
		d.written++ // it is in the log
		said := d.awaitDoctor(func(said *reply) bool { return said.mentions(ops.Reopens) })
		require.Contains(d.t, said.output, errBadSector.Error())
		require.False(d.t, said.mentions("bring the nodes back", "shard recover"), said)
		require.Contains(d.t, d.shell(s, "cluster status").output, errBadSector.Error())
		pass()
	})
}

// loseTheSource has the leader's disk fail after the follower was removed, and before its replacement is filled.
// It returns the command that doctor advises. The simulated servers can read each other's directories.
func (d *damagedShard) loseTheSource() (command string, mendLeader func()) {
	s := d.site
	_, allowSnapshots := d.failReads(s, d.servers[0], d.id, faulty.Checkpoint)
	kept, pass := d.damageVisibly(1)
	d.sleep(2 * repairDelay)
	_, mendLeader = d.damageVisibly(0)
	allowSnapshots()
	pass()
	d.succeeds(errors.Join(s.TryStop(d.servers[1]), s.start(d.servers[1])))
	d.command(s, "remote_command -t replica-server replica.empty-trash yes")
	said := d.awaitDoctor(func(said *reply) bool { return said.mentions(ops.UseCopyCommand) })
	require.Contains(d.t, said.output, kept+" on node "+s.Addr(d.servers[1]))
	return regexp.MustCompile(`remote_command [^"]+`).FindString(said.output), mendLeader
}

func TestDoctorsCommandBringsBackAllRecordsFromAKeptCopy(t *testing.T) {
	withDamagedShard(t, 2, func(d *damagedShard) {
		command, _ := d.loseTheSource()
		d.write(20) // the copy lacks these
		d.command(d.site, "%s", command)
		require.False(d.t, d.shell(d.site, "%s", command).ok(), "a sound replica is left alone")
	})
}

func TestKeptCopyThatWouldLoseWritesIsRefused(t *testing.T) {
	withDamagedShard(t, 2, func(d *damagedShard) {
		command, mendLeader := d.loseTheSource()
		d.write(snapshotEntries)
		require.Contains(d.t, d.shell(d.site, "%s", command).output, "the raft log requires a copy that ends between")
		mendLeader()
	})
}
