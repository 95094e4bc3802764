// Arion's records over plain Thrift. docs/guides/thrift.md goes from this file to a first answer.
//
// Connect to the RPC port of any replica server, 34801 by default. Use the framed or the buffered
// transport, and the binary or the compact protocol. The server forwards each call to the leader.
//
// A record has a hash key, a sort key and a value. The records of one hash key are stored together,
// ordered by the bytes of their sort keys. Sort keys and values may be empty. A hash key may be
// empty only in get, exists, ttl, put, remove and increment. A null key or value is refused.
//
// Calls may be pipelined, and are answered in order. Those on one hash key also run in order, whether
// or not the earlier ones succeed. Only a write that has ended with OUTCOME_UNKNOWN may take effect
// after later calls. A call has at most 20 MiB, and a list at most 10,000 items.
//
// Apache's generated code has traps, some of which give wrong data without an error:
//   Node  Pass each binary as a Buffer. Of a string, only one byte of each character is sent.
//   C++   Set optional fields with __set_NAME, or they are not sent. Give each call a new result:
//         a reused Page keeps its cursor, and a reused GetReply its value.
//   Java  Use the setters and getters. An optional number or bool that is assigned is not sent.
//   PHP   Pass an empty WriteOptions or Range instead of null.
//   Perl  Pass text through encode_utf8.
//   Rust  Write None for unused fields. default() sets them to zero, which the server refuses.
//
// Later releases only add calls, optional fields and enum values. A server refuses a call with a
// field that it does not know, so no option is ever ignored.

namespace * arion_store
namespace go store
namespace java io.github.arionkv.store

enum ErrorCode {
  /** The write may have been applied, or may yet be. Repeat it with the same request_id. */
  OUTCOME_UNKNOWN = 1,
  /** There is no leader, the server is busy, or the table's throttle was hit. Try again later. */
  UNAVAILABLE = 2,
  /** The user's quota is used up. Try again later. */
  THROTTLED = 3,
  INVALID_ARGUMENT = 4,
  TOO_LARGE = 5,
  NO_TABLE = 6,
  /** Another table has taken the name since the cursor or scanner was made. Start again. */
  TABLE_REPLACED = 7,
  /** The connection has to log in, or its login has failed or expired. */
  UNAUTHENTICATED = 8,
  /** The user lacks a right, or has sent credentials without TLS. */
  FORBIDDEN = 9,
  /** A setting of the table denies reads or writes. */
  DENIED_BY_TABLE = 10,
  NO_SPACE = 11,
  /** A value or an operand is not a decimal integer, or a sum does not fit in 64 bits. */
  NOT_A_NUMBER = 12,
  /** The request_id has been used for a different write. */
  REQUEST_ID_REUSED = 13,
  /** An earlier call with this request_id has run, but its result of over 16 KiB was not kept. */
  RESULT_LOST = 14,
  /** The call needs a newer server, or an upgrade to be finalized. */
  NOT_SUPPORTED = 15,
  /** Stored data is damaged, or the server has a bug. */
  INTERNAL_ERROR = 16,
}

exception StoreError {
  1: ErrorCode code
  /** For people. Its wording may change. */
  2: string message
  /**
   * False if this call has changed nothing. True after OUTCOME_UNKNOWN, RESULT_LOST and a write's
   * INTERNAL_ERROR. A write whose connection breaks before the answer may have been applied too.
   */
  3: bool maybe_applied
} (python.immutable = "false") // Twisted and contextlib assign to the exceptions that they pass on

/** Either a user and a password, or a token. */
struct Credentials {
  1: optional string user
  2: optional string password
  3: optional string token
}

/** The last argument of each write. It may be empty, or null where the generated code allows that. */
struct WriteOptions {
  /**
   * From 1 second to 50 years. Without it a record gets the table's default TTL, if there is one,
   * but an incremented record keeps its expiry. A removal refuses it.
   */
  1: optional i64 ttl_seconds
  /**
   * 1 to 128 bytes, such as a UUID. For 10 minutes, the same call with the same id returns the first
   * result at any server, and writes nothing. An id belongs to one user and one record of one table.
   * In multi_put and multi_remove it belongs to the hash key.
   */
  2: optional string request_id
}

struct GetReply {
  1: bool found
  2: optional binary value
  /** The whole seconds that are left. Unset if the record does not expire. */
  3: optional i64 ttl_seconds
}

struct TtlReply {
  1: bool found
  /** As in GetReply. */
  2: optional i64 ttl_seconds
}

/** A record to be written. */
struct Item {
  1: binary sort_key
  2: binary value
}

struct StoredRecord {
  1: binary hash_key
  2: binary sort_key
  /** Unset after keys_only. */
  3: optional binary value
  /** As in GetReply. */
  4: optional i64 ttl_seconds
}

struct MultiGetReply {
  /** The records that exist, in the order in which they were asked for. */
  1: list<StoredRecord> records
  /** Empty unless the result was cut, as it is after 4 MiB. Ask again for these. */
  2: list<binary> remaining_sort_keys
}

/** Selects records by their sort keys. All conditions must hold. Without any, it selects all. */
struct Range {
  /** The lowest sort key, which is included. The bounds mean the same in reverse. */
  1: optional binary start
  /** The upper bound, which is excluded and cannot be empty. Append a zero byte to include it. */
  2: optional binary stop
  3: optional binary prefix
  /** Give at most one of suffix and substring. */
  4: optional binary suffix
  5: optional binary substring
  /** Descending order. Unordered scanners refuse it. */
  6: optional bool reverse
  7: optional bool keys_only
  /** The most records in a page, from 1 to 10,000. The default is 100. */
  8: optional i32 limit
  /**
   * A page ends with the record that reaches this size, at most 16 MiB. The default is 512 KiB.
   * Leave room below the client's limit on a frame, which is often 16,384,000 bytes.
   */
  9: optional i32 max_bytes
  /** The cursor of the previous page. Only keys_only, limit and max_bytes may change between pages. */
  10: optional string cursor
}

struct Page {
  1: list<StoredRecord> records
  /**
   * Set if the result was cut. Continue until it is unset, even after a short or empty page. A cursor
   * works at any server and does not expire. Pages are not a snapshot, but a record that exists
   * throughout is returned exactly once.
   */
  2: optional string cursor
}

/** Only the first two hold for a missing record. The first four take no operand. */
enum CheckKind {
  MISSING = 1,
  MISSING_OR_EMPTY = 2,
  PRESENT = 3,
  NOT_EMPTY = 4,
  HAS_PREFIX = 5,
  HAS_SUFFIX = 6,
  HAS_SUBSTRING = 7,
  /** The value is less than the operand, byte by byte. */
  BYTES_LESS = 8,
  BYTES_LESS_OR_EQUAL = 9,
  BYTES_EQUAL = 10,
  BYTES_GREATER_OR_EQUAL = 11,
  BYTES_GREATER = 12,
  /** The value is less than the operand, and both are decimal integers. */
  INT_LESS = 13,
  INT_LESS_OR_EQUAL = 14,
  INT_EQUAL = 15,
  INT_GREATER_OR_EQUAL = 16,
  INT_GREATER = 17,
}

/** A condition on the value of a record, which need not be the one that is written. */
struct Check {
  1: binary sort_key
  2: CheckKind kind
  3: optional binary operand
  /** Asks for CheckReply.checked_value. */
  4: optional bool return_value
}

struct CheckReply {
  1: bool applied
  /** The value before the write, if it was asked for and the record existed. */
  2: optional binary checked_value
}

service Store {
  /**
   * Sets the user of the connection's later calls, and needs TLS. A failure leaves the user as it
   * was. A client certificate needs no login. A cluster that checks no rights accepts any login.
   */
  void login(1: Credentials credentials) throws (1: StoreError failure)

  GetReply get(1: string table, 2: binary hash_key, 3: binary sort_key) throws (1: StoreError failure)

  bool exists(1: string table, 2: binary hash_key, 3: binary sort_key) throws (1: StoreError failure)

  TtlReply ttl(1: string table, 2: binary hash_key, 3: binary sort_key) throws (1: StoreError failure)

  void put(1: string table, 2: binary hash_key, 3: binary sort_key, 4: binary value, 5: WriteOptions options)
    throws (1: StoreError failure)

  /** Succeeds also if there is no such record. */
  void remove(1: string table, 2: binary hash_key, 3: binary sort_key, 4: WriteOptions options)
    throws (1: StoreError failure)

  /** Adds to a decimal integer, and returns the sum. A missing or empty record counts as 0. */
  i64 increment(1: string table, 2: binary hash_key, 3: binary sort_key, 4: i64 amount = 1, 5: WriteOptions options)
    throws (1: StoreError failure)

  /** Writes the item if the check holds, in one atomic step. */
  CheckReply check_and_set(1: string table, 2: binary hash_key, 3: Check check, 4: Item item, 5: WriteOptions options)
    throws (1: StoreError failure)

  /** Writes one or more items atomically. Of two with the same sort key, the later one wins. */
  void multi_put(1: string table, 2: binary hash_key, 3: list<Item> items, 4: WriteOptions options)
    throws (1: StoreError failure)

  /** Removes one or more records atomically. */
  void multi_remove(1: string table, 2: binary hash_key, 3: list<binary> sort_keys, 4: WriteOptions options)
    throws (1: StoreError failure)

  /** Reads one or more records. */
  MultiGetReply multi_get(1: string table, 2: binary hash_key, 3: list<binary> sort_keys)
    throws (1: StoreError failure)

  /** Reads a page of a hash key's records, in the order of their sort keys. */
  Page multi_get_range(1: string table, 2: binary hash_key, 3: Range selection) throws (1: StoreError failure)

  /** Returns the exact number of a hash key's records. */
  i64 count_sort_keys(1: string table, 2: binary hash_key) throws (1: StoreError failure)

  /**
   * Returns a scanner for the records of one hash key, in order. A scanner is opaque text that can be
   * handed to another process. No server keeps anything for it, so it is never closed.
   */
  string get_scanner(1: string table, 2: binary hash_key) throws (1: StoreError failure)

  /** Divides a table among exactly count scanners, from 1 to 10,000. Each record belongs to one. */
  list<string> get_unordered_scanners(1: string table, 2: i32 count) throws (1: StoreError failure)

  /** Reads a page of a scanner's records. For the next page, pass the same scanner and the cursor. */
  Page scan(1: string table, 2: string scanner, 3: Range selection) throws (1: StoreError failure)
}
