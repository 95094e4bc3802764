package shell_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
)

// world makes the servers of a fake cluster answer what they otherwise do not know:
// administration beyond tables, text commands, /metrics. The answers are those of
// real servers, cut to table temp. A test changes them before it asks.
type world struct {
	cluster *fakekv.Cluster

	mu       sync.Mutex
	commands map[string]string            // what a text command is answered with, by command
	metrics  map[string]string            // /metrics by node address; "" serves those not named
	status   func(r *arion.ReplicaReport) // changes what a node tells of a replica
	looks    map[string]int64             // how often a node was asked about itself; its boot as well, as if restarted each time
	free     int64                        // MB on every disk
	stuck    string                       // why partition 1.3 has no leader

	secondDisk atomic.Bool // from add_disk until remove_disk
}

const quietMetrics = `process_open_fds 98
process_max_fds 20000
process_cpu_seconds_total 2
process_resident_memory_bytes 6.7e+07
arion_rpc_requests_total{name="RPC_RRDB_RRDB_GET",code="ERR_OK"} 10
arion_replica_requests_total{operation="get",table="temp"} 10
arion_replica_shard_requests_total{kind="read",shard="0",table="temp"} 10
arion_raft_log_sync_seconds_bucket{le="0.005"} 99
arion_raft_log_sync_seconds_bucket{le="+Inf"} 100
arion_raft_log_sync_seconds_sum 0.1
arion_raft_log_sync_seconds_count 100
`

func newWorld(cluster *fakekv.Cluster) *world {
	w := &world{cluster: cluster, metrics: map[string]string{"": quietMetrics}, looks: map[string]int64{}, free: 60000}
	w.commands = map[string]string{
		"access.change": "",
		"access.show": `{"users":{"ada":{"grants":[{"role":"writer","tables":"temp"},{"role":"reader","tables":"*"}],"password":"set"},` +
			`"shop":{"grants":[{"role":"auditor","tables":"shop*"}],"from":["10.1.0.0/16"],"tokens":["5e3a91c0"]}},` +
			`"roles":{"auditor":{"rights":"list","from":["10.2.0.0/16"],"quota":{"reads":100}}},"oidc":{"issuer":"https://id.example.com","audience":"arion","user_claim":"sub"}}`,
		"backup.create":   "20261217-030000",
		"table.swap-plan": `{"names":["temp","temp2"],"ids":[1,2],"token":"1-2-1","notes":["grants stay with the names"]}`,
		"table.swap":      `{"names":["temp","temp2"],"ids":[1,2],"token":"1-2-1"}`,

		"backup.plans": `[{"Name":"nightly","To":"s3://backups/arion","Every":86400,"Keep":7,"Next":1797562800,"Last":{"ID":"20261217-030000","UnixSec":1797476410,"Bytes":73400320,"Sent":1048576}},` +
			`{"Name":"other","To":"file:x","Tables":["temp"],"Run":"20261217-040000","Last":{},"Now":{"Shards":4,"Finished":3,"Done":75,"Total":100,"Sent":5}}]`,
		"backup.coverage": `{}`,
		"backup.cancel":   `plan "nightly" is ended; what it made stays`,
		"backup.list":     oneBackup,
		"backup.place":    `{"Owner":{"Cluster":"arion"}}`,
		"backup.restore":  "7",
		"backup.restores": `[{"Table":"temp2","From":"file:x 20261217-030000 0 temp","Replicas":3,"Opened":1,"Notes":["shard 0 on 127.0.0.1:34801: restoring from a backup: 40 % of 70 MB"]}]`,
		"bulk_load.start": "OK",
		"bulk_load.list": `[{"table":"temp","load":{"id":1,"state":"succeeded","url":"file:x"},"percent":-1},` +
			`{"table":"other","load":{"id":1,"state":"failed","url":"file:y"},"percent":-1,"trouble":"nothing was loaded"}]`,
		"backup.check":         `{"UntilMS":1797480000000,"Losses":[{"UnixMS":1797479000250,"What":"clear_data"}]}`,
		"backup.abandon":       "",
		"backup.users":         `{"Free":["role auditor","user ada"],"Taken":["user bob"]}`,
		"whoami":               `{"asked":true,"node":false,"user":"ada"}`,
		"balance.plan":         "1 replicas and 0 leaders would move; the meta level is steady\nreplica  1.3  127.0.0.1:34801  ->  127.0.0.1:34802",
		"config-dump":          `{"node.name":"one","replica.block_cache":"128MB"}`,
		"flush-log":            "Flush done.",
		"meta.add":             "127.0.0.1:9000 is added to the meta servers, as replica 4 of the catalog; start it with meta.join = true",
		"meta.list":            "address replica node state role\n" + strings.Join(cluster.Metas(), "  1  775cb0fd53501e66  voting  leader\n") + "  1  775cb0fd53501e66  voting  leader",
		"event.list":           `[{"unix_ms":1797500000250,"kind":"setting","subject":"temp","text":"default_ttl set to 60 (was not set)","by":"ada@10.0.0.9"},{"unix_ms":1797500000100,"kind":"node","warning":true,"subject":"10.0.0.3:34801","text":"stopped answering"}]`,
		"upgrade.status":       "address  role  alive  version  knows_level  cluster_level\n10.0.0.3:34801  replica  true  0.2.0  1  0",
		"upgrade.finalize":     "the release level is now 1",
		"replica.hot-queries":  `[{"table_id":1,"user":"app","filter":"n < ?","calls":1,"examined":9,"cost_ns":2000000}]`,
		"replica.hot-clients":  `[{"shard":"1.0","client":"10.0.0.9","share":0.9,"recent_requests":480}]`,
		"meta.remove":          "127.0.0.1:9000 (replica 4 of the catalog) is leaving; stop it when meta.list shows it removed",
		"node.drain":           cluster.Node(2).Addr() + " is draining",
		"node.drain-status":    "no node is being drained",
		"node.forget":          "127.0.0.1:9000 is forgotten",
		"node.needed":          "[]",
		"node.refused":         "no replica server is refused",
		"node.replace":         "node 775cb0fd53501e66 is given up, 127.0.0.1:9000 takes its place",
		"node.resume":          cluster.Node(2).Addr() + " is active",
		"shard.list":           shardsOfTemp(cluster),
		"shard.split":          "temp.0 will split at slot 4000; shard.list shows the progress",
		"shard.recover":        "temp.3 is formed anew from " + cluster.Node(0).Addr() + " at index 1842",
		"repair.status":        "1 shards are not as they should be; the meta level is steady\n1.3  2 of 3 replicas at work",
		"replica.hot-keys":     `[{"shard":"1.0","kind":"write","hash_key":"user1","length":5,"share":0.62,"recent_requests":310}]`,
		"replica.rates":        `[{"shard":"1.0","table":"temp","leader":true,"reads_per_sec":12.5,"writes_per_sec":3,"read_bytes_per_sec":4096,"write_bytes_per_sec":900}]`,
		"replica.duplications": `[{"table":"temp","shard":0,"id":7,"to":"10.0.1.1:34601","as":"temp","state":"follows","until_ms":1797500000250,"behind_ms":300,"drained":true,"slots":{"from":0,"to":65536}}]`,
		"replica.slow-log":     `[{"unix_ms":1797500000250,"shard":"1.0","partition":6,"request":"put","hash_key":"user1","took_ms":640.5,"stages":"queue 1.2, raft 630, apply 9.3","client":"127.0.0.1:5000"}]`,
		"server-info":          "Arion replica 0.1.0 (unknown), go1.26.8, started at 2026-11-21 16:35:01",
		"replica.add-disk":     "ssd2",
		"replica.remove-disk":  "0",
		"replica.move-to-disk": "0",
		"server-stat":          "replicas: 8, leaders: 3, disk: 60000 of 258019 MB free",
		"setting":              "copies  16  replicas copied at once in the whole cluster\n",
	}
	answers := map[string]func(*fakekv.Node, []byte) frame.Message{
		"RPC_CLI_CLI_CALL": w.command, "RPC_ARION_STATUS": w.nodeStatus, "RPC_QUERY_DISK_INFO": w.disks,
		"RPC_DETECT_HOTKEY": w.hotkey, "DDD_DIAGNOSE": w.diagnose,
	}
	for rpc, f := range answers {
		cluster.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Answer: f})
	}
	cluster.Script(fakekv.Match{RPC: "RPC_ARION_CHANGES"}, 0, fakekv.Action{Answer: oneChange})
	progress := int32(40)
	for rpc, reply := range map[string]frame.Message{
		"START_PARTITION_SPLIT":       &admin.StartPartitionSplitResponse{Err: ok()},
		"CONTROL_BULK_LOAD":           &admin.ControlBulkLoadResponse{Err: ok()},
		"CLEAR_BULK_LOAD":             &admin.ClearBulkLoadStateResponse{Err: ok()},
		"START_MANUAL_COMPACT":        &admin.StartAppManualCompactResponse{Err: ok(), HintMsg: "succeed"},
		"QUERY_MANUAL_COMPACT_STATUS": &admin.QueryAppManualCompactResponse{Err: ok(), Progress: &progress},
		"PROPOSE_BALANCER":            &admin.ConfigurationBalancerResponse{Err: ok()},
		"GET_ATOMIC_IDEMPOTENT":       &admin.ConfigurationGetAtomicIdempotentResponse{Err: ok(), AtomicIdempotent: true},
		"SET_ATOMIC_IDEMPOTENT":       &admin.ConfigurationSetAtomicIdempotentResponse{Err: ok()},
	} {
		cluster.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Reply: reply})
	}
	cluster.ServeHTTP(w.web)
	return w
}

// oneChange answers who follows a table: a shard has all slots, and a record was written.
func oneChange(_ *fakekv.Node, args []byte) frame.Message {
	q := arion.NewChangesRequest()
	if frame.Decode(args, q) != nil {
		return nil
	}
	resp := &arion.ChangesResponse{Err: ok(), History: 1, Version: 6, EndSlot: key.SlotCount, Page: []byte{}, CopyNext: []byte{}}
	if q.Version == 6 {
		var w feed.Writer
		w.Reset(1797500000250)
		w.Put(key.AppendStored(nil, []byte("user1"), []byte("name")), []byte("Ada"), 0, true)
		w.End()
		resp.Version, resp.Page = 7, feed.AppendBatch(nil, 7, w.Bytes())
	}
	return resp
}

const oneBackup = `[{"ID":"20261217-030000","Plan":"nightly","Cluster":"arion","Ended":"2026-12-17T03:00:10Z","Tables":[{"Name":"temp","Bytes":73400320}],"Bytes":73400320}]`

// shardsOfTemp is what meta servers tell of the shards of table temp.
func shardsOfTemp(cluster *fakekv.Cluster) string {
	a, b, c := cluster.Node(0).Addr(), cluster.Node(1).Addr(), cluster.Node(2).Addr()
	return "shard slots partitions bytes leader followers state\n" +
		"1.0 0000-7fff 4 81920 " + a + " " + b + "," + c + " splits\n" +
		"1.1 8000-ffff 4 71680 " + b + " " + a + "," + c + " serves"
}

// showShards makes the meta servers of a fake cluster tell of the shards of table temp.
func showShards(cluster *fakekv.Cluster) {
	cluster.Script(fakekv.Match{RPC: "RPC_CLI_CLI_CALL"}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		q := admin.NewCommand()
		if frame.Decode(args, q) != nil {
			return nil
		}
		switch q.Cmd {
		case "shard.list":
			return &base.String{V: listing.Typed(q.Cmd, shardsOfTemp(cluster))}
		case "backup.list":
			return &base.String{V: oneBackup}
		case "backup.check":
			return &base.String{V: "{}"}
		}
		return nil
	}})
}

func (w *world) command(_ *fakekv.Node, args []byte) frame.Message {
	q := admin.NewCommand()
	if frame.Decode(args, q) != nil {
		return nil
	}
	if q.Cmd == "replica.add-disk" || q.Cmd == "replica.remove-disk" {
		w.secondDisk.Store(q.Cmd == "replica.add-disk")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if q.Cmd == "node.drain" && len(q.Arguments) == 2 { // leaders
		w.relieve(q.Arguments[0])
	}
	text, known := w.commands[q.Cmd]
	if !known {
		return nil
	}
	return &base.String{V: listing.Typed(q.Cmd, text)}
}

// relieve moves the leaders off a node.
func (w *world) relieve(addr string) {
	for i := range 8 {
		if leader := w.cluster.Leader("temp", i); leader >= 0 && w.cluster.Node(leader).Addr() == addr {
			w.cluster.MoveLeader("temp", i)
		}
	}
}

// nodeStatus tells of the replicas of table temp that a node has.
func (w *world) nodeStatus(n *fakekv.Node, _ []byte) frame.Message {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.looks[n.Addr()]++
	reply := &arion.StatusResponse{Err: ok(), Node: &arion.NodeEndpoint{Version: "0.1.0", Boot: w.looks[n.Addr()], RPCAddress: n.Addr()}}
	for i := range 8 {
		r := &arion.ReplicaReport{TableID: 1, Shard: int32(i), ReplicaID: w.number(n), State: arion.ReplicaState_SERVING,
			Term: 3, AppliedIndex: 100, SizeBytes: 1 << 20}
		if leader := w.cluster.Leader("temp", i); leader >= 0 {
			r.LeaderReplicaID = int64(leader) + 1
		}
		if w.status != nil {
			w.status(r)
		}
		reply.Replicas = append(reply.Replicas, r)
	}
	return reply
}

func (w *world) number(n *fakekv.Node) int64 {
	for i := range 3 {
		if w.cluster.Node(i) == n {
			return int64(i) + 1
		}
	}
	return 0
}

func (w *world) disks(*fakekv.Node, []byte) frame.Message {
	w.mu.Lock()
	defer w.mu.Unlock()
	reply := &admin.QueryDiskInfoResponse{Err: ok(), TotalCapacityMb: 258019, TotalAvailableMb: w.free, DiskInfos: []*admin.DiskInfo{{
		Tag: "data", FullDir: "/var/lib/arion", DiskCapacityMb: 258019, DiskAvailableMb: w.free,
		HoldingPrimaryReplicas:   map[int32][]*base.Gpid{1: {{AppID: 1, PartitionIndex: 0}}},
		HoldingSecondaryReplicas: map[int32][]*base.Gpid{1: {{AppID: 1, PartitionIndex: 1}, {AppID: 1, PartitionIndex: 2}}},
	}}}
	if w.secondDisk.Load() {
		reply.DiskInfos = append(reply.DiskInfos, &admin.DiskInfo{Tag: "ssd2", FullDir: "/mnt/ssd2"})
	}
	return reply
}

func (w *world) diagnose(*fakekv.Node, []byte) frame.Message {
	w.mu.Lock()
	defer w.mu.Unlock()
	reply := &admin.DddDiagnoseResponse{Err: ok(), Partitions: []*admin.DddPartitionInfo{}}
	if w.stuck != "" {
		reply.Partitions = append(reply.Partitions, &admin.DddPartitionInfo{
			Config: &admin.PartitionConfiguration{Pid: &base.Gpid{AppID: 1, PartitionIndex: 3}, Primary: &base.RPCAddress{}}, Reason: w.stuck})
	}
	return reply
}

func (w *world) hotkey(_ *fakekv.Node, args []byte) frame.Message {
	q := admin.NewDetectHotkeyRequest()
	if frame.Decode(args, q) != nil {
		return nil
	}
	reply := &admin.DetectHotkeyResponse{Err: ok()}
	if q.Action == admin.DetectAction_QUERY {
		key := "user1"
		reply.HotkeyResult_ = &key
	}
	return reply
}

func (w *world) web(n *fakekv.Node, out http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/configs" {
		_, _ = fmt.Fprint(out, "{}")
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	text, known := w.metrics[n.Addr()]
	if !known {
		text = w.metrics[""]
	}
	// A %d stands for a counter that grows with every look.
	w.looks["metrics "+n.Addr()]++
	fmt.Fprint(out, strings.ReplaceAll(text, "%d", fmt.Sprint(1000000*w.looks["metrics "+n.Addr()])))
}

// set changes answers while servers may be asked.
func (w *world) set(change func(*world)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(w)
}
