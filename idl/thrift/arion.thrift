// What Arion's own servers say to each other. Same frames as the client
// protocol, header table id 0. Ids are never reused; a new field gets a new id
// and its zero value must mean what its absence meant before.
// calls.thrift declares the calls of clients.

namespace go arion

include "dsn.thrift"

enum node_role {
  UNKNOWN = 0,
  META = 1,
  REPLICA = 2,
}

enum replica_state {
  UNKNOWN = 0,
  OPENING = 1,
  SERVING = 2,
  CLOSING = 3,
  FAILED = 4,  // given up for now; the reason is in replica_report.error
  LOST = 5,    // its data or its log is gone: it must never speak again, and is to be replaced
  KEPT = 6,    // closed: the catalog does not assign it to the node and has not said that it may go
}

// A moment in the life of a catalog. Each meta server that begins to lead begins an
// era with a random number; a catalog that knows the era, and went as far under it,
// is the same one or a later one of it.
struct catalog_position {
  1: i64 cluster_id             // random, made once for each cluster; 0 = none
  2: i64 era
  3: i64 version                // sync_response.version
}

// One replica, for ever. No two raft groups have the same number.
struct replica_ref {
  1: i64 group
  2: i64 replica_id
}

// One life of one process.
struct node_endpoint {
  1: i64 node_id          // chosen once, kept in the data directory
  2: node_role role
  3: i64 boot             // grows with every start of the process
  4: string rpc_address
  5: string raft_address
  6: string gossip_address
  7: string version
  8: string zone
  9: i64 life             // random, drawn at each start of the process
  10: i32 release_level   // the highest that its build knows
}

// A start that the directory of a node remembers.
struct node_life {
  1: i64 number
  2: i64 log              // position of the end of the node's raft log when it began
}

struct replica_member {
  1: i64 replica_id
  2: i64 node_id
  3: bool voting
}

// How far a replica is with the manual compaction that its table asks for.
enum compaction_state {
  UNKNOWN = 0,  // of a node that does not tell
  IDLE = 1,     // never compacted by request
  QUEUED = 2,
  RUNNING = 3,
  FINISHED = 4,
}

// A follower that its leader cannot count on: it needs a snapshot, lacks entries that
// were committed seconds ago, or has not replied for as long.
struct follower_lag {
  1: i64 replica_id
  2: bool snapshot              // it needs one, or takes one
  3: i64 sent_bytes             // of that
  4: i64 total_bytes            // 0 = the transfer has not begun
  5: i32 left_sec               // of the transfer, estimated; 0 = not known
  6: string obstacle            // why it cannot catch up, for people; "" = it can
}

// What a replica's files hold beside records, in bytes.
struct space_report {
  1: i64 feed_bytes             // not a part of size_bytes, unlike the next two
  2: i64 bookkeeping_bytes      // locks, outcomes of writes, timers and the like
  3: map<string, i64> index_bytes  // by the name of the index
  4: bool builds_wait           // from the leader: an index is not built further, since a replica's disk is low
}

// The state of one replica as its node sees it.
struct replica_report {
  1: i32 table_id
  2: i32 shard
  3: i64 replica_id
  4: replica_state state
  5: i64 term
  6: i64 leader_replica_id      // 0 = unknown
  7: i64 applied_index
  8: i64 size_bytes
  9: list<replica_member> members  // as raft has them; from the leader only
  10: i64 config_index          // log index of the membership in members
  11: string error
  12: bool lease_valid          // the leader may serve reads without asking
  13: optional compaction_state compaction_state = compaction_state.UNKNOWN
  14: optional i64 compacted_unix_sec = 0  // when the last one that finished began, 0 = never
  15: i32 end_slot              // applied: the slots below are its own
  16: i32 split_attempt         // applied: attempt of the split that made end_slot; 0 = never split
  17: bool base_ready           // it holds a durable base for the child of that split
  18: i64 group                 // number of its raft group
  19: i64 table_number
  20: i64 written_unix_ms       // of a replica in an older copy: when the last entry of its log was made
  21: i64 opened_index          // applied when it was opened, or began anew with a snapshot
  22: i64 marker_index          // last marker of a comparison that it has applied since, 0 = none
  23: string marker_sum         // digest of what it held at the marker, "" = not known yet
  25: i32 first_slot            // of the shard
  26: i32 writes_per_sec        // in the last seconds, of the leader
  27: i32 busy_slot             // that divides its work most evenly; 0 = none does
  28: optional i64 estimated_records = 0  // that a read would find; 0 also if the node does not tell
  24: i64 stuck_index           // log entry in front of which it has stopped, since it cannot read it; 0 = none
  29: optional i32 stalled_sec = 0  // of the leader: how long it has not committed or applied what it has
  30: optional list<follower_lag> lagging  // from the leader only
  40: optional i32 read_ms = 0  // estimated processor time of the reads of a second
  41: optional i32 write_ms = 0 // the same of the writes, from the leader only
  42: optional space_report space
}

// What clients were told of a table. Each time its partition count changes it gets
// another id for them, so that a request of one who has missed it is recognised.
struct table_route {
  1: i32 id                     // the first is the table's own
  2: i32 partition_count
}

struct table_config {
  1: i32 table_id
  2: string name
  3: i32 partition_count
  4: i32 replica_count
  5: map<string, string> envs
  6: i64 version
  7: bool dropped
  8: list<table_route> routes   // under which clients may know the table, the present one last
  9: i64 number                 // random, made with the table; table_id may have been another table's
  10: i64 create_unix_sec       // kept for a catalog that is made anew
}

// What a replica of a shard made by a split is to begin with.
struct split_base {
  1: i32 parent                 // shard that gave the slots away
  2: i32 attempt                // of the parent's split entry that the base was made at
  3: i64 parent_replica_id      // of the parent on this node, whose directory holds the base; 0 = none
  4: i64 parent_group
}

struct replica_assignment {
  1: i32 table_id
  2: i32 shard
  3: i64 replica_id
  4: list<replica_member> initial_members  // of the group at its birth
  5: bool join                  // enter a group that exists already
  6: i32 split_at               // the leader sees to it that the shard gives up its slots from here on; 0 = nothing to do
  7: i32 split_attempt          // and this attempt
  8: optional split_base base   // the shard was made by a split: its log does not hold all of its data
  9: i32 keep_below             // records in slots from here on are safe elsewhere and may be purged
  10: i64 formed_from               // the group was formed anew from what this replica had, on its node; 0 = it was not
  11: i64 formed_from_group            // of that replica
  12: i64 group                 // random number of the raft group, its shard id
  13: i64 table_number
  14: bool outdated             // the node runs on an older copy of its directory: this replica must not speak again
  16: i32 first_slot            // of the shard, for ever
  17: i32 made_end              // end of the slots that it was made with
  18: i32 end_slot              // end of those that it has now
  15: list<i64> skip_entries    // log entries to pass over if they cannot be read, by order of an operator
  19: bool restored             // the shard begins with a backup, see the table's storage.restored_from
}

struct disk_stat {
  1: i64 capacity_bytes
  2: i64 available_bytes
  3: i32 processors             // of the machine, which other nodes may be on, too
}

struct node_usage {
  1: double capacity            // processors that the process may use; 0 = not known
  2: double used                // processors that it has kept busy in the last seconds
  3: bool unfit                 // it hands its leaders over, since its disk is full or slow
  4: bool confined              // a quota keeps it from using all processors of its machine
  5: i32 max_shards             // replicas for which it has memory and descriptors; 0 = not known
}

// What a replica server has measured of the network to another one.
struct peer_link {
  1: i64 node_id
  2: i64 trip_micros            // the shortest of the last round trips; 0 = not known
  3: i64 silent_ms              // since the last answer, or since the first probe
  4: bool steady                // it has answered every probe for some seconds
}

// What a node tells of its clock. The leading meta server has a scale, its own
// running time, on which it lays the clocks of all nodes side by side; a node knows
// where it is on that scale by the round trip of the former answer.
struct clock_reading {
  1: i64 scale                  // of that answer; 0 = there was none, and nothing is told
  2: i64 wall_us                // the node's wall clock minus the scale
  3: i64 held_us                // what it takes for the cluster's time, minus the scale
}

struct clock_answer {
  1: i64 scale                  // random number of the scale
  2: i64 at_us                  // on the scale, when this was sent
  3: i64 took_us                // since the request came
  4: i32 clocks                 // compared; from three on there is a time
  5: i64 time_us                // the cluster's time minus the scale
}

// RPC_ARION_CLOCK, meta to the leading meta. Replica servers do the same with SYNC.
struct clock_request {
  1: i64 node_id
  2: clock_reading clock
}

struct clock_response {
  1: dsn.error_code err
  2: clock_answer clock
}

// Something that happened on a node, for the cluster's timeline.
struct node_event {
  1: i64 unix_ms
  2: bool warning
  3: string text
}

// RPC_ARION_SYNC, replica server to meta: registers the node, reports its
// replicas, asks for the state it should be in.
// RPC_ARION_STOPPED, replica server to every meta at a clean stop, uses only
// node and log of this request, and err and hint of the response.
struct sync_request {
  1: node_endpoint node
  2: i64 known_version          // version of the last sync_response applied
  3: list<replica_report> replicas
  4: disk_stat disk
  6: optional catalog_position obeyed // newest answer that the node has acted on; zero if it holds no replica
  7: string cluster_name        // of the node's settings
  8: list<node_life> lives      // that the node's directory remembers, the present one last
  9: i64 log                    // position up to which the node's raft log is durable
  20: optional clock_reading clock
  21: i64 catalog_copy          // index of the copy of the catalog that the node keeps, 0 = none
  22: i64 report_id             // random; names the reports of all replicas as they are now
  23: i64 since_report          // not 0: replicas that serve as in that report are left out; ERR_INCOMPLETE_DATA asks for all
  24: optional bool starting = false  // the node has not been ready yet, and asks for sync_response.catching_up
  25: optional list<node_event> events  // repeated until a request is answered with ERR_OK
  30: optional node_usage usage
  31: optional list<peer_link> links
}

// A live table that has the setting "audit".
struct audited_table {
  1: i32 table_id
  2: string name
  3: string audit
}

struct sync_response {
  1: dsn.error_code err
  2: string leader_address      // set when another meta server leads
  3: i64 version
  4: bool unchanged             // nothing since known_version concerns the node; what follows is left empty
  5: list<table_config> tables
  6: list<replica_assignment> replicas  // all of them; what becomes of others is in gone
  7: list<node_endpoint> nodes
  8: string cluster_name
  9: optional catalog_position position // of the catalog that answers
  10: optional catalog_position judged // sync_request.obeyed: the catalog has found it in its history
  11: list<replica_ref> gone    // of the reported replicas: those whose data may go, also if unchanged
  12: string hint               // why err is not ERR_OK, or why the node is given nothing yet; for people
  13: bool expelled             // another process has the node's place: close all replicas at once
  14: list<i32> demanded        // tables that clients ask for, in ascending order: open their replicas first
  20: optional clock_answer clock
  27: i32 release_level         // that every server knows
  21: binary catalog            // a copy of the whole catalog to be kept; empty = the node goes on with what it has; see docs/formats/raft.md
  22: i64 catalog_index         // of that copy
  23: string rules              // who may do what, see auth.ParseRules
  30: optional map<string, string> modules // sources of user-defined functions, by file name
  31: optional list<audited_table> audited // also those of which the node has nothing
  32: optional list<string> metas // rpc addresses of the present meta servers, also if unchanged
  33: optional string catching_up = "" // why a node that is starting is not ready, for people; also if unchanged
  // 34 was finalized_ms
}

enum member_op {
  UNKNOWN = 0,
  ADD_NONVOTING = 1,
  PROMOTE = 2,
  REMOVE = 3,
  TRANSFER_LEADER = 4,
}

// RPC_ARION_CHANGE_MEMBER, meta to the node of a partition's leader.
struct change_member_request {
  1: i32 table_id
  2: i32 shard
  3: member_op op
  4: i64 replica_id
  5: i64 node_id
  6: i64 config_index           // membership the change was planned on; refused if it moved
  7: i64 group                  // refused by any other; 0 = whichever it is
}

struct change_member_response {
  1: dsn.error_code err
  2: string hint
}

// RPC_ARION_POKE, meta to replica server: sync now.
struct poke_request {
  1: i64 version
  // For a node that does not report: where the meta servers of this cluster are.
  2: optional list<string> metas
  3: optional i64 cluster_id
}

struct poke_response {
  1: dsn.error_code err
}

// RPC_ARION_STATUS, meta to any node; the answer also proves that it lives.
struct status_request {
  1: bool brief                 // a replica server leaves its replicas out
}

struct status_response {
  1: dsn.error_code err
  2: node_endpoint node
  3: list<replica_report> replicas
  4: i64 log                    // as in sync_request
  5: optional i32 minimum_level // of a meta server: the lowest release level at which its build runs a cluster
}

// RPC_ARION_META_LIST, meta to meta: the members of the metas' own group, as far
// as the asked one has applied its catalog. A server that is to join finds its
// replica id so.
struct meta_list_request {}

struct meta_member {
  1: i64 replica_id
  2: i64 node_id       // 0 = not seen yet
  3: string rpc_address
  4: bool joining      // the id waits for its server
  // Taken out of the group; its id is never used again.
  5: optional bool removed = false
}

struct meta_list_response {
  1: dsn.error_code err
  2: list<meta_member> metas
}

// RPC_ARION_METAS, from a client or a server to any server: where the meta servers are, as
// far as it knows.
struct metas_request {
  1: list<i32> tables           // whose names a replica server that reaches no meta server asks for
}

struct table_name {
  1: i32 table_id
  2: i64 number                 // as in table_config, like the others
  3: string name
  4: bool dropped
  5: i64 version
  6: optional list<table_route> routes  // of a table that has been swapped
  7: optional string redis_database     // the same; empty if it has none
}

struct metas_response {
  1: dsn.error_code err
  2: i64 cluster_id             // 0 = not known yet
  3: list<string> metas         // rpc addresses
  4: list<string> servers       // of some replica servers, which can be asked when the metas have moved
  5: list<table_name> tables    // for servers only
}

// RPC_ARION_META_LIFE, meta to meta: how far the one that calls has come. The
// other one compares it with what it heard last, and remembers it.
struct meta_life_request {
  1: node_endpoint node
  2: list<node_life> lives      // as in sync_request
  3: i64 log
  4: i64 replica_id             // in the metas' group
}

struct meta_life_response {
  1: dsn.error_code err
  2: string refusal     // why the one that called must not take part in the group; "" = it may
}

// One replica that lies on a node's disk, open or not.
struct held_replica {
  1: i32 table_id
  2: i64 table_number
  3: i32 shard
  4: i64 group
  5: i64 replica_id
  6: bool sound                   // its data and its raft log are there
  7: list<replica_member> members // after the last change that its log knows to be committed
  8: i64 config_index             // log index of that change
  9: list<i64> removed            // replica ids that the group has taken out
}

// RPC_ARION_HOLDINGS, to a replica server: all that a catalog can be put together
// from when the metas are lost. Nothing is opened for it.
struct holdings_request {}

struct holdings_response {
  1: dsn.error_code err
  2: node_endpoint node
  3: string cluster_name
  4: catalog_position obeyed         // of the last answer that the node has acted on,
  5: list<table_config> tables    // and what it said
  6: list<replica_assignment> replicas
  7: list<node_endpoint> nodes
  8: binary catalog               // a copy of the whole catalog, empty = none; see docs/formats/raft.md
  9: list<held_replica> held
}

// RPC_ARION_BACKUP, meta to the node of a replica: copies the shard into a store, or says
// how far that is. A copy that nobody asks about for a minute is given up.
struct backup_request {
  1: string url
  2: string backup              // id; empty: nothing is copied, the leader is to tell its index
  3: i32 table_id
  4: i32 shard
  5: string probe               // name of an object that the node is to read and remove
  6: i64 index                  // of the shard's log: the copy has it
  7: optional string step       // of the cut of a table with transactions: hold, pin or release; pinned copies the pin
  8: optional i64 cut           // names the attempt at a cut
}

struct backup_response {
  1: dsn.error_code err
  2: string hint
  3: i64 done_bytes
  4: i64 total_bytes
  5: i64 sent_bytes             // of those done: the others were there already
  6: binary manifest            // of the shard, as JSON; empty = not finished; see docs/formats/backup.md
  7: i64 index                  // of the last entry that was acknowledged before the request
}

// What follows is for clients. The header names table, partition and hash, as for the
// calls of Pegasus.

// A record with what Pegasus's clients are not told.
struct versioned_record {
  1: bool exists
  2: binary value                // the user's bytes
  3: i64 version
  4: i32 expire          // seconds since 2016, unsigned; 0 = never
  5: i64 write_time_ms
}

// RPC_ARION_GET, by the encoded key.
struct get_request {
  1: binary key                  // see docs/formats/record.md
}

struct get_response {
  1: i32 status          // of the storage, as rrdb.thrift has them
  2: versioned_record record
}

// RPC_ARION_TXN: several operations on one hash key as one step. It is in the form
// in which the log has it, see package kv.
struct txn_request {
  1: binary txn                  // see docs/formats/calls.md
}

struct txn_response {
  1: i32 status
  2: i64 version                 // of the records written
  3: bool held                   // the conditions did
  4: list<versioned_record> got
  5: optional i32 fault          // why a branch with an update has failed, see kv.ExplainFault
  6: optional binary results     // of a kv.Batch; see docs/formats/raft.md
}

// RPC_ARION_TRANSACT: a transaction across hash keys, see kv.Transaction. Any replica server
// coordinates it, also one without a replica of the table, so the table is given by its name.
struct transact_request {
  1: string table
  2: binary transaction          // see docs/formats/calls.md
}

// RPC_ARION_OUTCOME: how the transaction with an id has ended. It cancels one that has not.
struct outcome_request {
  1: string table
  2: binary id                   // the user's bytes
}

// The reply to both. Errors after which a client may retry are in the frame's header instead.
struct transact_response {
  1: dsn.error_code err          // ERR_NOT_IMPLEMENTED: the release level is too low
  2: string hint
  3: binary verdict              // empty after an error; see docs/formats/calls.md
}

// RPC_ARION_WIPE: records of the shard vanish by their sort keys, see package kv.
struct wipe_request {
  1: binary rule                 // see docs/formats/calls.md
}

struct wipe_response {
  1: i32 status
  2: i32 end_slot                // of the shard; what is behind is to be asked for next
}

// RPC_ARION_CHANGES: what became of the records of a shard behind a position.
struct changes_request {
  1: i32 slot                    // one that the shard has
  2: i64 history                 // the position; 0 and 0 ask for the present one
  3: i64 version
  4: i32 max_bytes
  5: i32 wait_ms                 // for changes, if there are none yet
  // Asks for the records as they are, as if each had just been put. The position is that
  // from which their changes are to be followed, and copy_from the stored key to go on with.
  6: bool copy
  7: binary copy_from            // see docs/formats/record.md
  8: optional bool transactions  // the page may have the marks of transactions, see package kv/feed
  9: optional bool details       // and old values and expiries
  10: optional i32 end_slot      // with details: only the slots from slot on and below this one are wanted
  11: optional bool oldest       // the position 0 and 0 asks for the earliest one that is kept
  12: optional binary filter     // only the changes that pass it are wanted; see docs/formats/expressions.md
  // The last change that the consumer has of the next version. If it is set, a page may end within a version.
  13: optional i32 place
  14: optional bool departures   // with a filter: also the puts by which a record stops passing it
  // The position 0 and 0 asks for the one before the first change at or after this Unix time.
  15: optional i64 since_ms
}

struct changes_response {
  1: dsn.error_code err          // ERR_INVALID_VERSION: changes behind the position are gone
  2: string hint
  3: binary page                 // see docs/formats/backup.md
  4: i64 history                 // the position behind the page
  5: i64 version
  6: i64 until_ms                // all is there that was written before
  7: i32 end_slot                // of the shard; what is behind has another one
  8: binary copy_next            // empty: all records are copied; see docs/formats/record.md
  9: i32 model                   // of the table, as package kv/setting has it: what keys and values are
  10: optional bool filtered     // the filter was applied; earlier releases do not know it
  11: optional i32 place         // the page ends with this change of the next version, or 0; earlier releases do not set it
  12: optional i64 parts         // a digest of the parts that the caller may read, 0 for the whole table; earlier releases do not set it
}

// RPC_ARION_CONSUMERS: about the consumer groups of a table, to the shard of slot 0.
struct consumers_request {
  1: binary request              // JSON; see docs/formats/calls.md
}

struct consumers_response {
  1: dsn.error_code err
  2: string hint
  3: binary reply                // JSON; see docs/formats/calls.md
}

// RPC_ARION_DUPLICATE: changes of a table in another cluster, or a question who has a slot.
struct duplicate_request {
  1: i32 slot
  2: i64 table                   // random number of the table that sends
  3: binary changes              // a duplicate; empty: only asks; see docs/formats/calls.md
  4: optional binary notes_from  // instead of changes: read the notes of transactions with names from here; see docs/formats/record.md
  5: optional binary notes_to    // and below this; copy_next of the response says where to go on; see docs/formats/record.md
  6: optional binary rules       // wipes and truncations to check; see docs/formats/calls.md
  7: optional binary rules_from  // instead of changes: list the rules, or check them from this stored key on; see docs/formats/calls.md
}

struct duplicate_response {
  1: dsn.error_code err          // ERR_CHILD_REGISTERED: the shard was split, nothing was done
  2: string hint
  3: i64 table                   // random number of the table that takes over
  4: i32 first_slot              // of the shard
  5: i32 end_slot
  6: i64 history                 // see changes_request
  7: i64 known                   // version up to which the table that sends has what was written here
  8: binary copy_next            // of a part of a copy: where to go on with it; empty: it is done; see docs/formats/record.md
  10: optional bool restored     // the table was made from a backup
  11: optional i64 now_ms        // the cluster's time, Unix milliseconds
  // 12 was tracks
  13: optional binary notes      // a page of puts with the notes of kv/bins/txn; see docs/formats/backup.md
  14: optional bool exact_expiry // the cluster takes puts with an expiry in milliseconds, see package kv/feed
  // 15 was tracks_keys
  16: optional i32 release_level // of the cluster
  17: optional binary rules      // the shard's own rules, if the request has none; see docs/formats/calls.md
  18: optional bool hidden       // the request's rules would hide a live record; every successful reply has it
}

// What follows is about a partition of an ordered table. Servers that do not lead it pass
// requests on by these calls, too.

// RPC_ARION_UPDATE: steps that are taken as one, in the form in which the log has them.
struct update_request {
  1: binary update               // see docs/formats/calls.md
  2: optional string authorized_as // the table name by which a forwarding server has checked rights
}

struct update_response {
  1: i32 status          // 0, or how the whole update was refused, as package kv has them
  2: binary steps        // what became of each; see docs/formats/calls.md
}

// RPC_ARION_RANGE: stored rows in the order of their keys.
struct range_request {
  1: binary lower                // see docs/formats/record.md
  2: binary upper        // empty: the row of lower alone; see docs/formats/record.md
  3: bool reverse
  4: bool no_values
  5: i32 max_rows
  6: i32 max_bytes
  7: bool renew          // the row is a session, whose time begins anew
  8: optional list<string> within // patterns of the only keys to be returned; absent: all
  9: optional list<binary> keys  // instead of a range: the rows that have one of these behind lower; see docs/formats/record.md
  10: bool wait          // without rows, answer after the next write, or half a second
  11: optional string authorized_as // as in update_request
}

struct range_row {
  1: binary key          // without what all rows of a kind have in common; see docs/formats/record.md
  2: binary value                // see docs/formats/record.md
  3: i64 write_time_ms
}

struct range_response {
  1: i32 status          // as package kv has them
  2: bool more           // a limit has left rows behind
  3: list<range_row> rows
}

// RPC_ARION_LOGIN: what follows on the connection is asked by somebody else than its
// certificate names. It comes before all other requests.
struct login_request {
  1: string authorization  // as the header of HTTP: "Bearer TOKEN" or "Basic BASE64(NAME:PASSWORD)"
}

struct login_response {
  1: string user
}
