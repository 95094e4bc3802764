// Arion's own calls between replica servers, by which a scan outlives the leader that opened it.

namespace go rrdb

include "rrdb.thrift"

// Where a scan stands, and what it returns.
struct scan_cursor {
  1: i64 context_id   // by which its client asks for the next page
  2: i32 table_id     // the table's own id, whichever one the client uses
  3: binary lower     // stored key, inclusive
  4: binary upper     // stored key, exclusive
  5: binary hash_key  // of every record; empty = any
  6: rrdb.filter_type hash_key_filter_type
  7: binary hash_key_filter_pattern
  8: rrdb.filter_type sort_key_filter_type
  9: binary sort_key_filter_pattern
  10: bool no_value
  11: bool only_return_count
  12: bool return_expire_ts
  13: i32 batch_size
  14: bool unhashed   // only records with an empty hash key
}

// The argument of RPC_ARION_KEEP_CURSORS, which hands over the scans of a server that stops. Also
// the result of that call, empty, and of RPC_ARION_FIND_CURSOR.
struct scan_cursors {
  1: list<scan_cursor> cursors
}

// RPC_ARION_FIND_CURSOR asks a server whether it holds a scan. It keeps the scan.
struct find_cursor_request {
  1: i32 table_id
  2: i64 context_id
}

// RPC_ARION_READ_CURSOR reads one page at the leader of the cursor's first key, which keeps nothing.
struct read_cursor_request {
  1: scan_cursor cursor
  2: string table_name    // by which the client's rights were checked
  3: list<string> within  // patterns of the hash keys that the client may read; empty = all
}

// The numbers are those of scan_response.
struct read_cursor_response {
  1: i32 error
  2: list<rrdb.key_value> kvs
  7: optional i32 kv_count
  101: optional binary rest  // the next lower; absent = finished
}
