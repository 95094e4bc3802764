// A memtable for keys that start with a slot. It has one skip list per four slots, located through a
// two-level directory.
//
// In RocksDB's single skip list, an insert among 300,000 records visits about thirty nodes, half of which
// miss the CPU caches. That would be a third of the cost of a replicated put. Slots are hashes, so each list
// here holds only about twenty records. The lists are in key order, and if all keys have the same slot, this
// behaves like an ordinary skip list.
//
// A list contains only the first version of each key, called its anchor. Later versions are chained to the
// anchor, so overwrites do not slow down searches or iteration.
//
// There is one writer thread (see SetWritePath) and any number of lock-free readers. Nodes are fully
// initialised before they are linked in, and nothing is freed until the memtable is.
#include "memtable.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <new>
#include <random>
#include <string_view>
#include <utility>

#include "filter.h"

namespace arion {
namespace {

using rocksdb::MemTableRep;
using rocksdb::Slice;

constexpr int kFanout = 128;  // entries per directory level: 1 KB, which is all that an idle shard uses
constexpr int kLists = kFanout * kFanout;
// each level has a quarter of the nodes of the one below; enough for 4M records per list
constexpr int kMaxHeight = 11;

// Returns the field that starts at the given address. An entry has two fields, key and value, each prefixed
// with its length as a varint.
Slice FieldAt(const char* at) {
  size_t len = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*at++);
    len |= size_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return Slice(at, len);
  }
}

// Like Slice::compare, but compares eight bytes at a time inline. Most keys differ early, so the overhead of
// calling memcmp would exceed the cost of the comparison.
inline int Compare(const Slice& a, const Slice& b) {
  const size_t common = std::min(a.size(), b.size());
  size_t at = 0;
  for (uint64_t x, y; at + sizeof x <= common; at += sizeof x) {
    memcpy(&x, a.data() + at, sizeof x);
    memcpy(&y, b.data() + at, sizeof y);
    if (x != y) return __builtin_bswap64(x) < __builtin_bswap64(y) ? -1 : 1;
  }
  return Slice(a.data() + at, a.size() - at).compare(Slice(b.data() + at, b.size() - at));
}

// RocksDB's internal key: the user key followed by eight bytes that hold the sequence number and the entry
// type.
struct Key {
  Slice user;
  uint64_t sequence;

  explicit Key(const Slice& internal) : user(internal.data(), internal.size() - sizeof sequence) {
    memcpy(&sequence, user.data() + user.size(), sizeof sequence);  // assumes a little-endian CPU
  }

  Key(const Slice& user, uint64_t sequence) : user(user), sequence(sequence) {}

  static Key Of(const char* entry) { return Key(FieldAt(entry)); }

  // Orders by user key, and then newest version first.
  bool operator<(const Key& other) const {
    const int order = user.compare(other.user);
    return order != 0 ? order < 0 : sequence > other.sequence;
  }

  bool Put() const { return (sequence & 0xff) == 1; }  // engine.KindPut

  int List() const {
    const auto byte = [this](size_t i) { return i < user.size() ? static_cast<uint8_t>(user[i]) : 0; };
    return (byte(0) << 8 | byte(1)) / (65536 / kLists);
  }
};

// A Node points to its entry. Its links are stored just before the entry, with the lowest level last. The
// head of a list is a node of full height that has a ListFilter instead of an entry.
using Node = const char*;
using Link = std::atomic<Node>;

// In addition to its skip list levels, a node has two links for its version chain, which are null until the
// key is overwritten. Only an anchor uses kNewest. A later version is not in any skip list, and reuses its
// level 0 link (kOlder) to point to the previous version.
constexpr int kOlder = 0, kNewest = -1, kNewer = -2, kChainLinks = 2;

Link& LinkOf(Node n, int level) { return reinterpret_cast<Link*>(const_cast<char*>(n))[-1 - kChainLinks - level]; }
Node NextOf(Node n, int level) { return LinkOf(n, level).load(std::memory_order_acquire); }

Node NewestOf(Node anchor) {
  const Node newest = NextOf(anchor, kNewest);
  return newest != nullptr ? newest : anchor;
}

// Returns the newest version in anchor's chain that does not sort before key, or null.
Node VersionFor(Node anchor, const Key& key) {
  if (Key::Of(anchor) < key) return nullptr;
  Node n = NewestOf(anchor);
  while (n != anchor && Key::Of(n) < key) n = NextOf(n, kOlder);
  return n;
}

// Returns the value of a version, or nullopt if the version is a delete.
std::optional<Slice> ValueOf(Node version) {
  const Slice key = FieldAt(version);
  if (!Key(key).Put()) return std::nullopt;
  return FieldAt(key.data() + key.size());
}

// A Bloom filter of the keys in one list. In a large table, most gets find nothing in the memtable, and this
// filter shows that by reading one cache line. With twenty keys, its false positive rate is 2%.
class ListFilter {
 public:
  static ListFilter& Of(Node head) { return *reinterpret_cast<ListFilter*>(const_cast<char*>(head)); }

  // Relaxed ordering is enough, because the key becomes visible to readers only when RocksDB later publishes
  // its sequence number.
  void Add(const Slice& key) {
    const auto [word, bits] = Place(key);
    words_[word].store(words_[word].load(std::memory_order_relaxed) | bits, std::memory_order_relaxed);
  }

  bool MayHave(const Slice& key) const {
    const auto [word, bits] = Place(key);
    return (words_[word].load(std::memory_order_relaxed) & bits) == bits;
  }

 private:
  static constexpr size_t kWords = 4;

  static std::pair<size_t, uint64_t> Place(const Slice& key) {
    const size_t h = std::hash<std::string_view>()({key.data(), key.size()});
    const auto bit = [h](int shift) { return uint64_t{1} << (h >> shift & 63); };
    return {h % kWords, bit(8) | bit(14) | bit(20)};
  }

  std::atomic<uint64_t> words_[kWords] = {};
};

// Prefetches the links and the key of a node, which often span two cache lines.
void Prefetch(Node n) {
  if (n == nullptr) return;
  __builtin_prefetch(n - 4 * sizeof(Link));
  __builtin_prefetch(n + 32);
}

// Like Prefetch, but also prefetches the start of the value, which an iterator will copy.
void PrefetchWithValue(Node n) {
  Prefetch(n);
  Prefetch(n + 128);
}

// The result of an earlier search: the last node before the key on each level. Nodes inserted since may lie
// between these nodes and the key.
struct Trail {
  Node head;  // head of the list, or null if the trail is invalid
  Node before[kMaxHeight];
};

// The position of a key in a list: its neighbours on each level. before may be the list's head, and after may
// be null.
struct Gap {
  Node before[kMaxHeight], after[kMaxHeight];
  Node anchor = nullptr;  // the key's anchor, if the search found it

  enum Until { kBottom, kAnchor };

  // Searches for key, or for the end of the list if key is null. If the search stops at the key's anchor, the
  // lower levels are left unset.
  Gap(Node head, const Slice* key, Until until) {
    Node at = head, bound = nullptr;
    for (int level = kMaxHeight - 1; level >= 0 && anchor == nullptr; level--) {
      Node next = NextOf(at, level);
      for (; next != bound; next = NextOf(at, level)) {
        Prefetch(next);
        if (level > 0) Prefetch(NextOf(at, level - 1));  // in case next is past the key
        const int order = key != nullptr ? Compare(Key::Of(next).user, *key) : -1;
        if (order == 0 && until == kAnchor) anchor = next;
        if (order >= 0) break;
        at = next;
      }
      before[level] = at;
      after[level] = bound = next;
    }
  }

  // Continues the search from a trail. It sets only the levels that a node of the given height needs.
  Gap(const Trail& trail, const Slice& key, int height) {
    for (int level = 0; level < height; level++) {
      Node at = trail.before[level], next = NextOf(at, level);
      for (; next != nullptr; next = NextOf(at, level)) {
        const int order = Compare(Key::Of(next).user, key);
        if (order == 0) anchor = next;
        if (order >= 0) break;
        at = next;
      }
      before[level] = at;
      after[level] = next;
    }
  }
};

// number of interleaved searches; roughly the cache misses that one core can have outstanding
constexpr int kAhead = 16;

// The lookahead state for the batch that this thread is writing, if any.
thread_local Lookahead* lookahead = nullptr;
thread_local Trail trails[kAhead];

// The iterator that this thread is creating sees all writes up to this sequence number; see NewForwardIterator.
thread_local uint64_t visible = 0;

// Extracts the key from a LookupKey, which the installed headers declare but do not define. RocksDB's default
// Get unpacks the LookupKey and seeks to the key with an iterator that it never frees. We pass it this
// stack-allocated fake iterator, which only records the key.
class KeyCatcher final : public MemTableRep::Iterator {
 public:
  explicit KeyCatcher(const char** entry) : entry_(entry) {}
  static void operator delete(void*) {}  // in case a later RocksDB version does free it

  void Seek(const Slice&, const char* entry) override { *entry_ = entry; }
  bool Valid() const override { return false; }
  const char* key() const override { return nullptr; }
  void Next() override {}
  void Prev() override {}
  void SeekForPrev(const Slice&, const char*) override {}
  void SeekToFirst() override {}
  void SeekToLast() override {}

 private:
  const char** const entry_;
};

// If set, the next call of GetIterator on this thread returns this iterator.
thread_local KeyCatcher* catcher = nullptr;

class SlotTable final : public MemTableRep, public Unflushed::Member {
 public:
  SlotTable(rocksdb::Allocator* arena, std::shared_ptr<Unflushed> unflushed)
      : MemTableRep(arena), unflushed_(std::move(unflushed)) {
    unflushed_->Add(this);
  }

  ~SlotTable() override { MarkFlushed(); }

  bool Has(const Slice& key) const override {
    const Node anchor = Find(Key(key, 0));
    if (anchor != nullptr) PrefetchWithValue(NewestOf(anchor));  // a get of this key will follow
    return anchor != nullptr;
  }

  std::optional<Slice> ValueAt(const Slice& key, uint64_t sequence) const override {
    const Node n = FindVersion(Key(key, sequence << 8 | 0xff));
    return n != nullptr ? ValueOf(n) : std::nullopt;
  }

  void Visit(const Slice& lower, const Slice& upper, bool reverse, uint64_t sequence,
             const Visitor& visit) const override {
    const Key from(lower, 0), to(upper, 0);
    const auto or_later = [&](Node n, const Key& at) { return n != nullptr ? n : FirstFrom(at.List() + 1, to.List()); };
    Node anchor = reverse ? LastBefore(&to, from.List()) : or_later(SeekInList(from), from);
    while (anchor != nullptr) {
      const Key key(Key::Of(anchor).user, sequence << 8 | 0xff);
      if (reverse ? key.user.compare(lower) < 0 : key.user.compare(upper) >= 0) return;
      Prefetch(NextOf(anchor, 0));
      const Node version = VersionFor(anchor, key);
      if (version != nullptr && !visit(key.user, ValueOf(version))) return;
      anchor = reverse ? LastBefore(&key, from.List()) : or_later(NextOf(anchor, 0), key);
    }
  }

  // RocksDB calls this once the flushed table is live. Iterators may keep the memtable alive for much longer.
  void MarkFlushed() override {
    unflushed_->Remove(this);
    unflushed_->records.fetch_sub(std::exchange(records_, 0), std::memory_order_relaxed);
  }

  // RocksDB fills in and inserts each entry before it allocates the next one.
  rocksdb::KeyHandle Allocate(const size_t len, char** buf) override {
    for (height_ = 1; height_ < kMaxHeight && random_() % 4 == 0;) height_++;
    return *buf = NewNode(height_, len);
  }

  void Insert(rocksdb::KeyHandle handle) override {
    const auto node = static_cast<Node>(handle);
    const Key key = Key::Of(node);
    const Node head = MakeHead(key.List());
    ListFilter::Of(head).Add(key.user);
    const Gap gap = PlaceOf(head, key.user);
    if (const Node anchor = gap.anchor; anchor != nullptr) {
      const Node former = NewestOf(anchor);
      Count(key, former);
      LinkOf(node, kOlder).store(former, std::memory_order_relaxed);
      LinkOf(anchor, kNewest).store(node, std::memory_order_release);
      LinkOf(former, kNewer).store(node, std::memory_order_release);
      return;
    }
    Count(key, nullptr);
    // link from the bottom up, because a reader may descend at any level
    for (int level = 0; level < height_; level++) {
      LinkOf(node, level).store(gap.after[level], std::memory_order_relaxed);
      LinkOf(gap.before[level], level).store(node, std::memory_order_release);
    }
  }

  bool Contains(const char* entry) const override {
    const Node n = FindVersion(Key::Of(entry));
    return n != nullptr && !(Key::Of(entry) < Key::Of(n));
  }

  void Get(const rocksdb::LookupKey& lookup, void* arg, bool (*more)(void*, const char*)) override {
    alignas(KeyCatcher) char room[sizeof(KeyCatcher)];
    const char* sought = nullptr;
    catcher = new (room) KeyCatcher(&sought);
    MemTableRep::Get(lookup, arg, more);
    const Key key = Key::Of(sought);
    const Node anchor = Find(key);
    if (anchor == nullptr) return;
    for (Node n = VersionFor(anchor, key); n != nullptr && more(arg, n) && n != anchor;) n = NextOf(n, kOlder);
  }

  size_t ApproximateMemoryUsage() override { return 0; }  // all memory is in the arena, which RocksDB counts itself

  Iterator* GetIterator(rocksdb::Arena* arena) override;

  // Returns the anchor of key, or otherwise the next anchor in the same list. Returns null at the end of that
  // list.
  Node SeekInList(const Key& key) const {
    const Node head = Head(key.List());
    return head == nullptr ? nullptr : Gap(head, &key.user, Gap::kBottom).after[0];
  }

  // Returns the first node in the lists from list through last_list, or null.
  Node FirstFrom(int list, int last_list = kLists - 1) const {
    for (; list <= last_list; list++) {
      if (Page(list) == nullptr) {
        list |= kFanout - 1;
      } else if (const Node head = Head(list); head != nullptr && NextOf(head, 0) != nullptr) {
        return NextOf(head, 0);
      }
    }
    return nullptr;
  }

  // Prefetches the nodes of kAhead lists, starting with first. Like SearchAhead, it interleaves the
  // traversals.
  void WarmLists(int first) const {
    constexpr int kMostSteps = 64;  // longer lists would evict each other from the cache
    Node walks[kAhead];
    int open = 0;
    for (int list = first; list < std::min(first + kAhead, kLists); list++) {
      if (const Node head = Head(list); head != nullptr) walks[open++] = head;
    }
    for (int step = 0; open > 0 && step < kMostSteps; step++) {
      for (int i = open - 1; i >= 0; i--) {
        walks[i] = NextOf(walks[i], 0);
        Prefetch(walks[i]);
        if (walks[i] == nullptr) walks[i] = walks[--open];
      }
    }
  }

  // Returns the last anchor before key, or the last anchor overall if key is null. Lists before first_list
  // are not searched.
  Node LastBefore(const Key* key, int first_list = 0) const {
    for (int list = key == nullptr ? kLists - 1 : key->List(); list >= first_list; list--) {
      if (Page(list) == nullptr) {
        list -= list % kFanout;
      } else if (const Node head = Head(list); head != nullptr) {
        if (const Node last = Gap(head, key != nullptr ? &key->user : nullptr, Gap::kBottom).before[0]; last != head) return last;
      }
    }
    return nullptr;
  }

 private:
  // Returns the anchor of key, or null.
  Node Find(const Key& key) const {
    const Node head = Head(key.List());
    if (head == nullptr || !ListFilter::Of(head).MayHave(key.user)) return nullptr;
    return Gap(head, &key.user, Gap::kAnchor).anchor;
  }

  Node FindVersion(const Key& key) const {
    const Node anchor = Find(key);
    return anchor != nullptr ? VersionFor(anchor, key) : nullptr;
  }

  // Updates the record count for a new entry. former is the key's previous version in this memtable, or null.
  void Count(const Key& key, Node former) {
    if (IsInternal(key.user)) return;
    const int change = former != nullptr ? key.Put() - Key::Of(former).Put() : key.Put() ? 1 : -1;
    records_ += change;
    unflushed_->records.fetch_add(change, std::memory_order_relaxed);
  }

  // Computes the trails of n keys without modifying any list. Each step of a search stalls on a cache miss,
  // so the searches are interleaved to overlap their misses.
  void SearchAhead(const Slice* keys, int n) const {
    struct Search {
      Slice key;
      Trail* trail;
      Node at, next;
      int level;
    } searches[kAhead];
    int open = 0;
    for (int i = 0; i < n; i++) {
      const Node head = Head(Key(keys[i], 0).List());
      trails[i].head = head;
      if (head == nullptr) continue;
      __builtin_prefetch(head + sizeof(ListFilter) - 1);
      __builtin_prefetch(&LinkOf(head, 0));
      __builtin_prefetch(&LinkOf(head, kMaxHeight - 1));
      searches[open++] = {keys[i], &trails[i], head, nullptr, kMaxHeight - 1};
    }
    while (open > 0) {
      for (int i = open - 1; i >= 0; i--) {
        Search& s = searches[i];
        const int order = s.next != nullptr ? Compare(Key::Of(s.next).user, s.key) : 1;
        if (order < 0) s.at = s.next;
        if (order == 0) {
          Prefetch(NextOf(s.next, kNewest));
          s.trail->head = nullptr;  // the trail lacks the lower levels
          s.level = -1;
        }
        for (; s.level >= 0 && (NextOf(s.at, s.level) == nullptr || NextOf(s.at, s.level) == s.next); s.level--) {
          s.trail->before[s.level] = s.at;
        }
        if (s.level < 0) {
          s = searches[--open];
        } else {
          s.next = NextOf(s.at, s.level);
          __builtin_prefetch(&LinkOf(s.next, s.level));
          Prefetch(s.next);
        }
      }
    }
  }

  // Returns the position for the key being inserted, starting from its precomputed trail if there is one.
  Gap PlaceOf(Node head, const Slice& key) const {
    if (lookahead != nullptr && lookahead->inserted < lookahead->keys.size()) {
      const size_t at = lookahead->inserted++, left = lookahead->keys.size() - at;
      if (at % kAhead == 0) SearchAhead(&lookahead->keys[at], std::min<size_t>(kAhead, left));
      const Trail& trail = trails[at % kAhead];
      if (trail.head == head && lookahead->keys[at] == key) return Gap(trail, key, height_);
    }
    return Gap(head, &key, Gap::kAnchor);
  }

  Link* Page(int list) const { return pages_[list / kFanout].load(std::memory_order_acquire); }

  Node Head(int list) const {
    const Link* page = Page(list);
    return page == nullptr ? nullptr : page[list % kFanout].load(std::memory_order_acquire);
  }

  Node MakeHead(int list) {
    if (const Node head = Head(list); head != nullptr) return head;
    if (Page(list) == nullptr) pages_[list / kFanout].store(NewLinks(kFanout, 0), std::memory_order_release);
    const auto head = reinterpret_cast<Node>(new (NewNode(kMaxHeight, sizeof(ListFilter))) ListFilter);
    Page(list)[list % kFanout].store(head, std::memory_order_release);
    return head;
  }

  char* NewNode(int height, size_t room) {
    const int links = height + kChainLinks;
    return reinterpret_cast<char*>(NewLinks(links, room) + links);
  }

  // Allocates count null links followed by room bytes. The arena does not align its allocations, so this
  // function does.
  Link* NewLinks(int count, size_t room) {
    char* raw;
    MemTableRep::Allocate(alignof(Link) - 1 + count * sizeof(Link) + room, &raw);
    auto* links = reinterpret_cast<Link*>(raw + -reinterpret_cast<uintptr_t>(raw) % alignof(Link));
    for (int i = 0; i < count; i++) new (links + i) Link(nullptr);
    return links;
  }

  std::atomic<Link*> pages_[kFanout] = {};
  int height_ = 0;  // height of the most recently allocated node
  std::minstd_rand random_;
  int64_t records_ = 0;
  const std::shared_ptr<Unflushed> unflushed_;
};

class SlotIterator final : public MemTableRep::Iterator {
 public:
  SlotIterator(const SlotTable* table, bool frees_itself) : table_(table), frees_itself_(frees_itself) {}

  // RocksDB does not free an iterator that it asked to have allocated in its arena, but the installed headers
  // provide no way to allocate from that arena. Such an iterator is therefore heap-allocated, and its memory
  // is freed when this thread destroys the next one or exits.
  ~SlotIterator() override {
    struct Free {
      void operator()(void* p) const { ::operator delete(p); }
    };
    thread_local std::unique_ptr<void, Free> ended;
    if (frees_itself_) ended.reset(this);
  }

  bool Valid() const override { return at_ != nullptr; }
  const char* key() const override { return at_; }
  void SeekToLast() override { at_ = anchor_ = table_->LastBefore(nullptr); }

  void SeekToFirst() override {
    Enter(table_->FirstFrom(0));
    cold_from_ = 0;
  }

  void Next() override {
    if (at_ == anchor_ || HidesOlder()) return NextKey();
    at_ = NextOf(at_, kOlder);
    Prefetch(NextOf(at_, kOlder));
  }

  void Prev() override {
    at_ = NextOf(at_, kNewer);
    if (at_ != nullptr) return;
    const Key key = Key::Of(anchor_);
    at_ = anchor_ = table_->LastBefore(&key);
  }

  void Seek(const Slice& internal, const char* entry) override {
    const Key key = entry != nullptr ? Key::Of(entry) : Key(internal);
    anchor_ = table_->SeekInList(key);
    if (anchor_ == nullptr) return Enter(table_->FirstFrom(key.List() + 1));
    at_ = VersionFor(anchor_, key);
    if (at_ == nullptr) NextKey();
  }

  void SeekForPrev(const Slice& internal, const char* entry) override {
    const Key key = entry != nullptr ? Key::Of(entry) : Key(internal);
    at_ = anchor_ = table_->SeekInList(key);
    if (anchor_ == nullptr || Key::Of(anchor_).user != key.user) {
      at_ = anchor_ = table_->LastBefore(&key);
    } else if (const Node version = VersionFor(anchor_, key); version != nullptr) {
      for (at_ = version; at_ != nullptr && key < Key::Of(at_);) Prev();
    }
  }

 private:
  // Reports whether the reader can skip the versions older than the current one. The versions under a delete
  // are not skipped, because they count towards engine.Page.Passed.
  bool HidesOlder() const {
    const Key key = Key::Of(at_);
    return key.Put() && key.sequence >> 8 <= visible_;
  }

  void Enter(Node anchor) {
    anchor_ = anchor;
    at_ = anchor != nullptr ? NewestOf(anchor) : nullptr;
  }

  void NextKey() {
    const Node next = NextOf(anchor_, 0);
    Enter(next != nullptr ? next : FirstAfter(Key::Of(anchor_).List()));
    if (const Node ahead = anchor_ != nullptr ? NextOf(anchor_, 0) : nullptr; ahead != nullptr) {
      Prefetch(NextOf(ahead, 0));
      PrefetchWithValue(NewestOf(ahead));
    }
  }

  Node FirstAfter(int list) {
    if (list + 1 >= cold_from_) {
      table_->WarmLists(list + 1);
      cold_from_ = list + 1 + kAhead;
    }
    return table_->FirstFrom(list + 1);
  }

  const SlotTable* const table_;
  const bool frees_itself_;
  const uint64_t visible_ = visible;
  Node anchor_ = nullptr, at_ = nullptr;
  // The first list that has not been prefetched. Only an iteration from the very start, such as a flush,
  // prefetches lists; a range read would usually end before reaching them.
  int cold_from_ = kLists + 1;
};

MemTableRep::Iterator* SlotTable::GetIterator(rocksdb::Arena* arena) {
  if (catcher != nullptr) return std::exchange(catcher, nullptr);
  return new SlotIterator(this, arena != nullptr);
}

class MemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  explicit MemtableFactory(std::shared_ptr<Unflushed> unflushed) : unflushed_(std::move(unflushed)) {}

  const char* Name() const override { return "arion.Slots"; }

  using MemTableRepFactory::CreateMemTableRep;
  MemTableRep* CreateMemTableRep(const MemTableRep::KeyComparator&, rocksdb::Allocator* arena,
                                 const rocksdb::SliceTransform*, rocksdb::Logger*) override {
    return new SlotTable(arena, unflushed_);
  }

 private:
  const std::shared_ptr<Unflushed> unflushed_;
};

}  // namespace

Lookahead::Lookahead(const rocksdb::WriteBatch& batch) {
  if (batch.Count() < 4) return;  // too few keys to benefit from interleaving
  keys.reserve(batch.Count());
  batch.Iterate(this).PermitUncheckedError();  // stops at a range delete; later keys get no lookahead
  lookahead = this;
}

Lookahead::~Lookahead() { lookahead = nullptr; }

rocksdb::Iterator* NewForwardIterator(rocksdb::DB* db, const rocksdb::ReadOptions& o) {
  // The iterator's own sequence number will be at least this high.
  visible = o.snapshot != nullptr ? o.snapshot->GetSequenceNumber() : db->GetLatestSequenceNumber();
  rocksdb::Iterator* it = db->NewIterator(o);
  visible = 0;
  return it;
}

std::shared_ptr<rocksdb::MemTableRepFactory> SlotMemtables(std::shared_ptr<Unflushed> unflushed) {
  return std::make_shared<MemtableFactory>(std::move(unflushed));
}

}  // namespace arion
