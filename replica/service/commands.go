package service

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/host"
)

// AddCommands adds the remote commands about replicas and disks to Options.Commands.
func (s *Service) AddCommands() {
	r := s.o.Commands
	s.addDiskCommands(r)
	r.Add(remotecmd.Command{
		Name: "replica.jobs", Run: s.jobs,
		Help: "background work of this server as JSON: running and queued jobs, their progress, and the pauses for clients",
	})
	r.Add(remotecmd.Command{Name: "server-stat", Help: "replicas held and led", Run: s.stat})
	r.Add(remotecmd.Command{
		Name: "replica.checksum", Args: "[table.shard]", Run: s.checksum,
		Help: "digest of the live records of one replica, or of all: equal on all replicas of a shard at the same applied index",
	})
	r.Add(remotecmd.Command{
		Name: "replica.clock", Run: s.showClocks,
		Help: "shards led here whose clock is ahead, so that records with a TTL end early",
	})
	r.Add(remotecmd.Command{
		Name: "replica.set-clock-back", Args: "all|TABLE.SHARD yes", Run: s.setClocksBack,
		Help: "set the clock of such shards back; what had expired by it is deleted for good",
	})
	r.Add(remotecmd.Command{
		Name: "replica.compare", Args: "[table.shard]", Run: s.compare,
		Help: "have the shards that this server leads compared now; those that differ are in repair.status of the metas",
	})
	r.Add(remotecmd.Command{
		Name: "replica.empty-trash", Args: "yes", Run: s.emptyTrash,
		Help: "delete the replicas in trash/ for good, without waiting for their day to end",
	})
	r.Add(remotecmd.Command{
		Name: ops.WaitingCompactionsCommand, Run: s.waitingCompactions,
		Help: "replicas whose requested compaction lacks disk space",
	})
}

func (s *Service) stat([]string) (string, error) {
	held, led := 0, 0
	s.o.Host.Each(func(_, _ int32, r *host.Replica) {
		held++
		if r.Leading() {
			led++
		}
	})
	capacity, available := s.o.Host.Space()
	return fmt.Sprintf("replicas: %d, leaders: %d, disk: %d of %d MB free", held, led, available>>20, capacity>>20), nil
}

func (s *Service) addDiskCommands(r *remotecmd.Registry) {
	r.Add(remotecmd.Command{
		Name: ops.AddDiskCommand, Args: "[TAG:]DIR", Run: s.addDiskCommand,
		Help: "take an empty directory into use for replicas; prints its tag",
	})
	r.Add(remotecmd.Command{
		Name: ops.RemoveDiskCommand, Args: "TAG [give-up]", Run: s.removeDisk,
		Help: "move the replicas off a disk, or give up those of a failed one; prints how many are left",
	})
	r.Add(remotecmd.Command{
		Name: ops.MoveToDiskCommand, Args: "TABLE_ID.SHARD TAG", Run: s.moveToDisk,
		Help: "move a replica to another disk of this server; prints 1 until it is there, then 0",
	})
}

func (s *Service) addDiskCommand(args []string) (string, error) {
	if len(args) != 1 {
		return "", errors.New("want one directory, as DIR or TAG:DIR")
	}
	return s.o.Host.AddDisk(args[0])
}

func (s *Service) removeDisk(args []string) (string, error) {
	giveUp := len(args) == 2 && args[1] == "give-up"
	if len(args) != 1 && !giveUp {
		return "", errors.New("want the tag of a disk, and give-up if its replicas are lost")
	}
	left, err := s.o.Host.RemoveDisk(args[0], giveUp)
	return strconv.Itoa(left), err
}

func (s *Service) moveToDisk(args []string) (string, error) {
	if len(args) != 2 {
		return "", errors.New("want a shard, as TABLE_ID.SHARD, and the tag of a disk")
	}
	table, index, ok := parseShard(args[0])
	if !ok {
		return "", fmt.Errorf("%q is no shard: want TABLE_ID.SHARD, such as 2.0", args[0])
	}
	if arrived, err := s.o.Host.Move(table, index, "", args[1]); !arrived {
		return "1", err
	}
	return "0", nil
}

func (s *Service) jobs([]string) (string, error) {
	text, err := json.Marshal(s.o.Host.Jobs().Status())
	return string(text), err
}
