package service

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/storage"
)

const megabyte = 1 << 20

// diskInfo lists the disks that store replicas, followed by the raft log's disk if it is a separate one. Each
// shard is listed under its first partition.
func (s *Service) diskInfo(req *rpc.Request, arg *admin.QueryDiskInfoRequest) {
	capacity, available := s.o.Host.Space()
	resp := &admin.QueryDiskInfoResponse{Err: base.ErrorCodeOf(code.OK), TotalCapacityMb: capacity / megabyte, TotalAvailableMb: available / megabyte}
	disks, listed := s.o.Host.DisksInUse(), 0
	for _, d := range disks {
		info := describeDisk(d)
		s.o.Host.Each(func(table, _ int32, r *host.Replica) {
			if t := r.Table(); r.Disk() != d || arg.AppName != "" && (t == nil || t.Name != arg.AppName) {
				return
			}
			held := info.HoldingSecondaryReplicas
			if r.Leading() {
				held = info.HoldingPrimaryReplicas
			}
			table = s.idFor(req, table)
			held[table] = append(held[table], &base.Gpid{AppID: table, PartitionIndex: r.FirstPartition()})
			listed++
		})
		resp.DiskInfos = append(resp.DiskInfos, info)
	}
	if arg.AppName != "" && listed == 0 {
		req.Reply(&admin.QueryDiskInfoResponse{Err: base.ErrorCodeOf(code.ObjectNotFound)})
		return
	}
	log := s.o.Host.Disk()
	if !slices.ContainsFunc(disks, func(d *storage.Disk) bool { return d.Dir() == log.Dir() }) {
		info := describeDisk(log)
		info.Tag, info.State = ops.LogDisk, new(ops.DiskOK)
		if log.Full() {
			info.State = new(ops.DiskFull)
		}
		resp.DiskInfos = append(resp.DiskInfos, info)
	}
	req.Reply(resp)
}

func describeDisk(d *storage.Disk) *admin.DiskInfo {
	capacity, available := d.Space()
	info := &admin.DiskInfo{
		Tag: d.Tag(), FullDir: filepath.Clean(d.Dir()), DiskCapacityMb: capacity / megabyte, DiskAvailableMb: available / megabyte,
		HoldingPrimaryReplicas: map[int32][]*base.Gpid{}, HoldingSecondaryReplicas: map[int32][]*base.Gpid{}, State: new(d.State()),
	}
	if err := d.Failure(); err != nil {
		info.Trouble = new(err.Error())
	}
	return info
}

// diskMigrate starts moving the replica that holds a partition to another disk. As in Pegasus, it replies
// without waiting for the move.
func (s *Service) diskMigrate(req *rpc.Request, arg *admin.ReplicaDiskMigrateRequest) {
	resp := &admin.ReplicaDiskMigrateResponse{Err: base.ErrorCodeOf(code.OK)}
	if err := s.beginMove(arg); errors.Is(err, storage.ErrNoDisk) || errors.Is(err, host.ErrNoReplica) {
		resp.Err, resp.Hint = base.ErrorCodeOf(code.ObjectNotFound), new(err.Error())
	} else if err != nil {
		resp.Err, resp.Hint = base.ErrorCodeOf(code.InvalidParameters), new(err.Error())
	}
	req.Reply(resp)
}

func (s *Service) beginMove(arg *admin.ReplicaDiskMigrateRequest) error {
	if arg.Pid == nil || arg.OriginDisk == "" || arg.OriginDisk == arg.TargetDisk {
		return errors.New("a partition and the tags of two different disks are required")
	}
	r, found := s.o.Host.Partition(arg.Pid.AppID, arg.Pid.PartitionIndex)
	if !found {
		return fmt.Errorf("%w with partition %d.%d", host.ErrNoReplica, arg.Pid.AppID, arg.Pid.PartitionIndex)
	}
	table, index := r.ID()
	_, err := s.o.Host.Move(table, index, arg.OriginDisk, arg.TargetDisk)
	return err
}

// addDisk adds the disks in a list of the form "TAG:DIR,TAG:DIR". It stops at the first disk that is
// rejected.
func (s *Service) addDisk(req *rpc.Request, arg *admin.AddNewDiskRequest) {
	var added []string
	for text := range strings.SplitSeq(arg.DiskStr, ",") {
		tag, err := s.o.Host.AddDisk(strings.TrimSpace(text))
		if err != nil {
			hint := err.Error()
			if len(added) > 0 {
				hint += "; added before the failure: " + strings.Join(added, ", ")
			}
			req.Reply(&admin.AddNewDiskResponse{Err: base.ErrorCodeOf(code.InvalidParameters), ErrHint: &hint})
			return
		}
		added = append(added, tag)
	}
	req.Reply(&admin.AddNewDiskResponse{Err: base.ErrorCodeOf(code.OK)})
}
