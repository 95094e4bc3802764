package replica

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
)

// openDisks finds the disks of the node and puts its raft directory in place. It must precede the
// opening of the raft log, which would begin anew on a disk that is not mounted.
func (s *Server) openDisks(id identity.Identity) (*disks.Layout, error) {
	if err := disks.PlaceLog(s.cfg.Node.Dir, s.cfg.Replica.LogDir, len(id.Lives) > 0); err != nil {
		return nil, err
	}
	return disks.Open(s.cfg.Node.Dir, id.NodeID, s.cfg.Replica.DataDirs.List())
}

func (s *Server) addDiskCommands(r *remotecmd.Registry) {
	r.Add(remotecmd.Command{
		Name: ops.AddDiskCommand, Args: "[TAG:]DIR", Run: s.addDisk,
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

func (s *Server) addDisk(args []string) (string, error) {
	if len(args) != 1 {
		return "", errors.New("want one directory, as DIR or TAG:DIR")
	}
	return s.host.AddDisk(args[0])
}

func (s *Server) removeDisk(args []string) (string, error) {
	giveUp := len(args) == 2 && args[1] == "give-up"
	if len(args) != 1 && !giveUp {
		return "", errors.New("want the tag of a disk, and give-up if its replicas are lost")
	}
	left, err := s.host.RemoveDisk(args[0], giveUp)
	return strconv.Itoa(left), err
}

func (s *Server) moveToDisk(args []string) (string, error) {
	if len(args) != 2 {
		return "", errors.New("want a shard, as TABLE_ID.SHARD, and the tag of a disk")
	}
	var table, index int32
	if _, err := fmt.Sscanf(args[0], "%d.%d", &table, &index); err != nil || fmt.Sprintf("%d.%d", table, index) != args[0] {
		return "", fmt.Errorf("%q is no shard: want TABLE_ID.SHARD, such as 2.0", args[0])
	}
	if arrived, err := s.host.Move(table, index, "", args[1]); !arrived {
		return "1", err
	}
	return "0", nil
}
