package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestEventsOfOneSubject(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("event.list", `[{"by":"1","subject":"temp","text":"moved from 110.0.0.1:80 to 10.0.0.1:801"},
{"by":"2","subject":"10.0.0.1:80"}, {"by":"3","subject":"temp2","text":"renamed from temp"},
{"by":"4","subject":"temp","text":"left 10.0.0.1:80, which died"}]`)
		for args, want := range map[string]string{"-n 0": "1 2 3 4", "-n 2": "1 2", "temp -n 2": "1 4", "10.0.0.1:80": "2 4"} {
			assert.Equal(t, want, s.cells("by", "cluster events "+args), args)
		}
	})
}

func TestDiagnosisCountsWhatItShows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		reply := &wire.DddDiagnoseResponse{Err: codeOK}
		for _, id := range []base.Gpid{{AppID: 1, PartitionIndex: 1}, {AppID: 1, PartitionIndex: 10}, {AppID: 11, PartitionIndex: 1}} {
			reply.Partitions = append(reply.Partitions, &wire.DddPartitionInfo{Config: &wire.PartitionConfiguration{Pid: &id, Primary: &base.RPCAddress{}}})
		}
		s.kv.Script(fakekv.Match{RPC: frame.RPCDDDDiagnose}, 0, fakekv.Action{Reply: reply})
		require.Equal(t, "1.1 1.10", s.cells("shard", "ddd_diagnose -g 1"))
		require.Equal(t, "1.1", s.cells("shard", "ddd_diagnose -g 1.1"))
		require.Contains(t, s.ok("ddd_diagnose -g 2"), "0 shards without a leader")
	})
}

func TestHotKeyIsLookedForAtTheLeader(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		leader := s.kv.Script(fakekv.Match{RPC: frame.RPCDetectHotkey, Node: s.kv.Node(2)}, 0,
			fakekv.Action{Reply: &wire.DetectHotkeyResponse{Err: codeOK, HotkeyResult_: new("ada")}})
		_, query, _ := strings.Cut(s.ok("detect_hotkey -a 1 -p 2 -t write -c start"), "get the result with: ")
		s.kv.MoveLeader("temp", 2) // the detection stays where it was started
		require.Contains(t, s.ok(query), "hot write key: ada")
		require.Equal(t, 2, leader.Hits())
	})
}

// The numbers are those of Pegasus's protocol: reads 0 and writes 1; start 0, stop 1 and query 2.
func TestRequestsOfAHotKeyDetection(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		sent := capture(s, frame.RPCDetectHotkey, wire.NewDetectHotkeyRequest, &wire.DetectHotkeyResponse{Err: codeOK})
		for kind, kindName := range []string{"read", "write"} {
			for action, actionName := range []string{"start", "stop", "query"} {
				s.ok("detect_hotkey -a 2 -p 1 -t " + kindName + " -c " + actionName)
				q := <-sent
				require.EqualValues(t, kind, q.Type)
				require.EqualValues(t, action, q.Action)
				require.Equal(t, &base.Gpid{AppID: 2, PartitionIndex: 1}, q.Pid)
			}
		}
		s.rejects(map[string]string{
			"detect_hotkey -a 2":               "--partition_index",
			"detect_hotkey -p 0":               "--app_id",
			"detect_hotkey -a 2 -p 2":          "has 2 partitions",
			"detect_hotkey -a 2 -p=-1":         "partition",
			"detect_hotkey -a 2 -p 0 -t scan":  "read or write",
			"detect_hotkey -a 2 -p 0 -c reset": "start, stop or query",
		})
		require.Empty(t, sent)
	})
}

// The names are passed on to shard recover, so they are those of shards, not of partitions.
func TestDiagnosisNamesShards(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		last := &wire.PartitionConfiguration{Pid: &base.Gpid{AppID: 1, PartitionIndex: 3}, Primary: &base.RPCAddress{}}
		s.adminReplies(frame.RPCDDDDiagnose, &wire.DddDiagnoseResponse{Err: codeOK, Partitions: []*wire.DddPartitionInfo{{Config: last, Reason: "alone"}}})
		require.Equal(t, "1.1,alone", s.cells("shard,reason", "ddd_diagnose -g 1.1"))
		require.Empty(t, s.cells("shard", "ddd_diagnose -g 1.3"))
	})
}
