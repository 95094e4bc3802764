// The C interface to our C++ wrapper around RocksDB. Conventions:
//
//   - (ptr, len) arguments are borrowed only for the duration of the call; no Go memory is retained.
//   - if an arion_result's code is ARION_ERROR or higher, the caller must free() its err, which holds
//     RocksDB's Status::ToString.
//   - nothing calls back into Go, except through arion_before_flush and arion_after_flush.
#ifndef ARION_ROCKS_SHIM_H
#define ARION_ROCKS_SHIM_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct arion_opener arion_opener;  // resources shared by databases
typedef struct arion_db arion_db;          // one open database
typedef struct arion_iter arion_iter;      // an iterator over a fixed view
typedef struct arion_snapshot arion_snapshot;  // a rocksdb::Snapshot
typedef struct arion_values arion_values;  // multi-get results waiting to be copied
typedef struct arion_table arion_table;    // a table file being written
typedef struct arion_flag arion_flag;      // cancels one compaction

enum {
  ARION_OK,
  ARION_NOT_FOUND,
  ARION_TOO_SMALL,
  ARION_NOT_IN_MEMORY,
  ARION_ERROR,  // any error not listed below
  ARION_CORRUPTION,
  ARION_NO_SPACE,
  ARION_NO_FILE,  // a file that RocksDB expected is missing
  ARION_TOO_MUCH,
  ARION_CANCELLED,
  ARION_CLOSED,
};

// The increment by which a memtable grows. RocksDB's default, an eighth of the memtable size (1 MB), is too
// large for a thousand idle memtables.
enum { ARION_ARENA_BLOCK_BYTES = 32 << 10 };

typedef struct {
  uint64_t n;  // meaning depends on the call
  char* err;
  int32_t code;
} arion_result;

// Must match engine.Row in replica/engine/page.go.
typedef struct {
  uint32_t off, key_len, value_len;
} arion_row;

// A byte range of a table file that is being read into the page cache. See engine.Fetch.
typedef struct {
  uint64_t offset, bytes;
  int32_t file;
} arion_fetch;

typedef struct {
  uint64_t size_bytes, held_bytes, estimated_keys;
  uint64_t memtable_bytes, memtable_keys;
  uint64_t table_files, level0_files, table_reader_bytes;
  uint64_t running_compactions, running_flushes;
  uint64_t filter_dropped;
  int64_t unflushed_records;
  uint64_t write_delayed, write_stopped, must_reopen;
} arion_stats;

// See rocks.Config.
typedef struct {
  uint64_t block_cache_bytes, memtables_bytes, memtable_bytes, table_bytes, level_bytes;
  int32_t open_files, threads;
} arion_config;

// See rocks.Usage.
typedef struct {
  uint64_t block_cache_bytes, pinned_bytes, memtable_bytes;
  uint64_t cache_hits, cache_misses, flushed_bytes, stall_micros;
} arion_usage;

// See lsm.View, and clock.h for the two clocks.
typedef struct {
  uint64_t reads;
  uint32_t clock, durable_clock, from_slot, to_slot;
} arion_state;

char* arion_library_version(void);  // freed by the caller
arion_result arion_check_library(void);

arion_opener* arion_opener_new(const arion_config* c);
void arion_opener_free(arion_opener* o);
uint64_t arion_active_bytes(arion_opener* o);  // bytes in mutable memtables
void arion_set_reserve(arion_opener* o, uint64_t bytes);  // disk space to keep free; see reserve.h
// The limits of package reclaim. Until they are set, the space of deleted tables is freed immediately.
typedef struct {
  uint64_t step_bytes, least_free_bytes, most_files;
} arion_reclaim;
void arion_hold_deleted(arion_opener* o, arion_reclaim limits);
int arion_take_deleted(arion_opener* o);  // the descriptor of a deleted table, or -1
void arion_set_merge_rate(arion_opener* o, uint64_t bytes_per_sec);  // 0 means unlimited
arion_usage arion_get_usage(arion_opener* o);

// hook is the argument passed to arion_before_flush and arion_after_flush. arion_close waits for background
// work to finish, and all iterators must be freed before it is called.
arion_result arion_open(arion_opener* o, const char* dir, size_t len, int create, uintptr_t hook, arion_db** db);
arion_result arion_open_read_only(const char* dir, size_t len, arion_db** db);  // for iterators only
// Like arion_get, but reads from a column family of a closed database. Also returns ARION_NOT_FOUND if the
// column family does not exist.
arion_result arion_get_of_family(const char* dir, size_t len, const char* family, size_t family_len, const char* key,
                                 size_t key_len, char* buf, size_t cap);
void arion_close(arion_db* d);
arion_result arion_checkpoint(arion_db* d, const char* dir, size_t len);

// Implemented in Go. Called on a RocksDB thread after the memtables for a flush have been chosen, but before
// they are written.
extern void arion_before_flush(uintptr_t hook);
extern void arion_after_flush(uintptr_t hook);  // called once the flushed table is in level 0

void arion_set_clock(arion_db* d, uint32_t sec);
void arion_set_owned(arion_db* d, uint32_t from, uint32_t to);  // slot range; to == 0 means all slots
arion_result arion_background_error(arion_db* d);  // returns the current background error, if any
void arion_get_stats(arion_db* d, arion_stats* out);
uint64_t arion_active_memtable_bytes(arion_db* d);
uint64_t arion_active_memtable_entries(arion_db* d);
uint64_t arion_active_memtable_deletes(arion_db* d);
uint64_t arion_size_of(arion_db* d, const char* from, size_t from_len, const char* to, size_t to_len);
arion_state arion_get_state(arion_db* d);

// A snapshot, and the state of the memtables just after it was taken. The read functions below take the
// snapshot as their parameter at; null means the latest state.
typedef struct {
  const arion_snapshot* snapshot;
  uint64_t epoch, memtables;
  int32_t ranges;  // set if a memtable may contain a range deletion of records or index entries
} arion_moment;
arion_moment arion_snapshot_new(arion_db* d);
void arion_snapshot_free(arion_db* d, const arion_snapshot* at);

// Returns the length of the value in n, and copies the value to buf if it fits in cap. If memory_only is set,
// this function and those below return ARION_NOT_IN_MEMORY instead of waiting for the disk; *fetch is then
// set.
arion_result arion_get(arion_db* d, const arion_snapshot* at, const char* key, size_t key_len, char* buf, size_t cap,
                       int memory_only, arion_fetch* fetch);
int arion_finish_fetch(arion_fetch f, int wait);  // returns whether the data has arrived; needs no open database

// Support for gets that read the tables directly. A probe's epoch is 0 if a memtable may contain the key; see
// unflushed.h.
typedef struct {
  uint64_t epoch, hash;
} arion_probe;
uint64_t arion_epoch(arion_db* d);
arion_probe arion_probe_key(arion_db* d, const char* key, size_t key_len);
// Support for direct iterators. arion_copy_memtable copies the first rows of a range from one memtable, as of
// the given moment. Memtables are numbered from the oldest. A deleted key has the same value_len as a missing
// key. ARION_NOT_FOUND means that the epoch has ended. ARION_TOO_SMALL means that the first row does not fit,
// and bytes is the size it needs.
typedef struct {
  size_t rows, bytes;
  int32_t code, more;
} arion_copied;
arion_copied arion_copy_memtable(arion_db* d, arion_moment at, size_t memtable, const char* lower, size_t lower_len,
                                 const char* upper, size_t upper_len, int reverse, size_t value_prefix, char* buf,
                                 size_t cap, arion_row* rows, size_t max_rows);
typedef struct arion_file arion_file;
arion_result arion_file_open(const char* path, size_t len, arion_file** out);
// Returns whether all n bytes were read. If not, fetch->bytes is non-zero if an asynchronous disk read was
// started.
int arion_file_read(arion_file* f, uint64_t offset, char* buf, size_t n, int memory_only, arion_fetch* fetch);
void arion_file_close(arion_file* f);
void arion_resize_cache(arion_opener* o, uint64_t bytes);

// Looks up n concatenated keys at one point in time. rows must have room for n elements. The result's n is
// the total size of the values. If they do not fit, the code is ARION_TOO_SMALL, and *held keeps them for
// arion_values_copy, which also frees them.
arion_result arion_multi_get(arion_db* d, const arion_snapshot* at, const char* keys, const uint32_t* lens, size_t n,
                             char* buf, size_t cap, arion_row* rows, int memory_only, arion_values** held);
void arion_values_copy(arion_values* held, char* buf, arion_row* rows);

// Writes a batch. The result's n is the total size of the mutable memtables of all databases that share the
// memory budget. Set ranges if the batch deletes a range of records or index entries.
arion_result arion_apply(arion_db* d, const char* repr, size_t len, int ranges);
arion_result arion_flush(arion_db* d, int wait);

// These functions verify the checksum of every block, in all live tables and in one table file respectively.
arion_result arion_verify(arion_db* d);
arion_result arion_verify_table(const char* path, size_t len);

// See engine.TableWriter. repr is the serialised form of a batch.
arion_result arion_table_new(const char* path, size_t len, arion_table** out);
arion_result arion_table_append(arion_table* t, const char* repr, size_t len);
arion_result arion_table_finish(arion_table* t);
void arion_table_free(arion_table* t);
arion_result arion_ingest(arion_db* d, const char* paths, size_t len);  // each path ends with a zero byte

arion_flag* arion_flag_new(void);
void arion_flag_set(arion_flag* f);
void arion_flag_free(arion_flag* f);
// bottom is a setting.Bottom.
arion_result arion_compact(arion_db* d, const char* from, size_t from_len, const char* to, size_t to_len,
                           int bottom, arion_flag* cancel);
// Merges all tables into the last level, using little free space; see piecewise.cc.
arion_result arion_compact_piecewise(arion_db* d, uint64_t piece_bytes, arion_flag* cancel);
uint64_t arion_running_compactions(arion_db* d);
// The sequence number of the last write.
uint64_t arion_last_sequence(arion_db* d);
// The sequence number of the oldest open snapshot, or 0 if there is none.
uint64_t arion_oldest_snapshot(arion_db* d);
arion_result arion_limit_compactions(arion_db* d, uint64_t input_bytes);

// These two functions return n encoded bytes in *out, which the caller must free; see encode.h. The first
// lists each table's number, level, size and key bounds. The second lists its number, put count, creation
// time and summary.
arion_result arion_list_tables(arion_db* d, char** out);
arion_result arion_table_properties(arion_db* d, uint64_t least_number, char** out);
// Runs an lsm.Job and waits for it to finish. cuts holds the concatenated cut keys. The result's n is the
// number of bytes written.
arion_result arion_merge(arion_db* d, const uint64_t* numbers, size_t n, int level, const char* cuts,
                         const uint32_t* cut_lens, size_t n_cuts, uint64_t table_bytes, int compress, int niceness,
                         arion_flag* cancel);

// Changes the options of an open database, given as "name=value;…", and sets whether reads fill the block
// cache.
arion_result arion_tune(arion_db* d, const char* options, size_t len, int fill_cache);

arion_iter* arion_iter_new(arion_db* d, const arion_snapshot* at, const char* lower, size_t lower_len,
                           const char* upper, size_t upper_len, int has_upper, int reverse, int bulk, int memory_only,
                           uint32_t value_prefix, size_t max_passed, size_t readahead);
// Creates an iterator over one table file written by another program. Returns ARION_CORRUPTION if the file
// contains anything but puts.
arion_result arion_iter_of_table(const char* path, size_t len, arion_iter** out);
void arion_iter_free(arion_iter* it);
// Restarts the iterator on a subrange of its range, which must have an upper bound. The iterator keeps the
// same view of the data.
void arion_iter_narrow(arion_iter* it, const char* lower, size_t lower_len, const char* upper, size_t upper_len);
typedef struct {
  size_t bytes;
  size_t passed, passed_before;  // engine.Passed
} arion_filled;
// Fills rows and buf; see engine.Iter.Next. The result's n is the number of rows. With ARION_TOO_SMALL, n is
// the size that the next row needs, and the iterator has not advanced.
arion_result arion_iter_next(arion_iter* it, size_t max_rows, size_t max_bytes, char* buf, size_t cap, arion_row* rows,
                             arion_filled* filled);

// For tests: these return the compaction filter's decision for one record.
int arion_filter_foreign(const char* key, size_t key_len, uint32_t from, uint32_t to);
int arion_filter_drops(const char* key, size_t key_len, const char* value, size_t value_len, uint32_t clock);

#ifdef __cplusplus
}
#endif
#endif
