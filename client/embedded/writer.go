//go:build unix

package embedded

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// Recovery distinguishes two kinds of crash. If only the process died, the page cache still has
// everything it wrote, and the next writer continues with the files as they are (adopt). If the
// machine restarted, any unsynced page may be missing, so the log is replayed into a new generation
// up to its first invalid record (restore). The boot ID in the file "current" tells the cases
// apart. The writer clears it during updates that take several stores (vouch), so that dying in the
// middle of one also forces a replay.
//
// The feed's cursor is saved in two places for the same reason. mark appends it to the log, after
// the records that it covers, where a replay finds it. reach stores it more often in "current",
// where only adopt trusts it.

// writer appends to the newest generation of a directory. An flock on the file "lock" admits one
// writer per directory. It is not safe for concurrent use.
type writer struct {
	dir     string
	lock    *os.File
	boot    uint64 // of the machine
	current []byte // mapped
	gen     *generation
	file    *os.File // of the log
	end     uint64   // of the log
	used    uint64   // slots
	live    uint64   // bytes of records that are not overwritten or deleted
	cursor  string   // last position
	marked  uint64   // its place
	hidden  bool     // the generation is being filled: nobody reads it yet, and current is about another one
	buf     []byte
}

const (
	firstLog   = 16 << 20
	firstSlots = 1 << 14
	// growth is the size of a new generation relative to its live data. More makes compactions
	// rarer and lets more overwritten records pile up on disk.
	growth = 4
	// maxUsed of the slots, in percent: probing gets long beyond.
	maxUsed = 70
)

// ErrLocked: only one process may write a copy.
var ErrLocked = errors.New("another process is writing to this directory: open it with the Shared option or with OpenReadOnly, or choose another directory")

// openWriterOf opens the directory for a table, unless it has a copy of another one.
func openWriterOf(dir, table string) (*writer, error) {
	w, err := openWriter(dir)
	if err != nil {
		return nil, err
	}
	if err := checkTable(w.current, w.dir, table); err != nil {
		return nil, errors.Join(err, w.close())
	}
	name := w.current[tableAt:currentSize]
	clear(name[copy(name, table):])
	return w, nil
}

// openWriter locks dir, creating it if necessary, and recovers what an earlier writer has left. It
// does not wait for the lock but fails with ErrLocked. Afterwards a generation is published, which
// may be empty.
func openWriter(dir string) (w *writer, err error) {
	if dir, err = filepath.Abs(dir); err != nil { // as for readers
		return nil, err
	}
	if err := makeDirectory(dir); err != nil {
		return nil, err
	}
	w = &writer{dir: dir, boot: bootID()}
	if w.lock, err = os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, fileMode); err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(w.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, ErrLocked), w.lock.Close())
	}
	if err = w.openCurrent(); err == nil {
		err = w.restore()
	}
	if err != nil {
		return nil, errors.Join(err, w.close())
	}
	w.restrict()
	return w, nil
}

// openCurrent maps the file "current". A new one is put in place by a rename, so that a reader
// never maps a file that is still too short.
func (w *writer) openCurrent() error {
	path := filepath.Join(w.dir, "current")
	if unwritten(path) {
		head := make([]byte, currentSize)
		copy(head, currentMagic)
		binary.LittleEndian.PutUint64(head[8:], formatNumber)
		if err := os.WriteFile(path+".new", head, fileMode); err != nil {
			return err
		}
		if err := os.Rename(path+".new", path); err != nil {
			return err
		}
	}
	b, err := mapFile(path, true)
	if err != nil {
		return err
	}
	w.current = b
	return checkHead(b, currentMagic, path)
}

// field points to a number in the mapped file "current". Other processes read it concurrently, so
// all access must be atomic, and at must be a multiple of 8.
func field(current []byte, at int) *uint64 { return (*uint64)(unsafe.Pointer(&current[at])) }

func (w *writer) load(at int) uint64     { return atomic.LoadUint64(field(w.current, at)) }
func (w *writer) store(at int, n uint64) { atomic.StoreUint64(field(w.current, at), n) }

// adopt tries to continue generation n without rebuilding its index. It returns false if the
// machine has restarted, the previous writer died in the middle of an update, or the files cannot
// be used.
func (w *writer) adopt(n uint64) bool {
	if w.boot == 0 || w.load(bootAt) != w.boot {
		return false
	}
	g, err := openGeneration(w.dir, n, true)
	if err != nil {
		return false
	}
	end, marked := w.load(endAt), w.load(positionAt)
	if end > uint64(len(g.log)) {
		return false
	}
	cursor := ""
	if marked > 0 {
		r, err := checkRecord(g.log, marked)
		if err != nil {
			return false
		}
		cursor = string(r.value)
	}
	if newer := w.reached(); newer != "" {
		cursor = newer
	}
	file, err := os.OpenFile(logPath(w.dir, n), os.O_RDWR, 0)
	if err != nil {
		return false
	}
	w.gen, w.file, w.end, w.marked, w.cursor, w.live = g, file, end, marked, cursor, w.load(liveAt)
	for _, s := range g.slots {
		if s != 0 {
			w.used++
		}
	}
	return true
}

// restore continues with the published generation if its index can be trusted, and otherwise
// replays its log into a new one. The old log is removed only after the replay, so that a process
// that dies here can start over. Records behind the last mark are kept, and the feed delivers them
// again.
func (w *writer) restore() error {
	n := w.load(generationAt)
	w.sweep(n)
	switch {
	case n == abandoned:
		return w.startEmpty(1)
	case unwritten(logPath(w.dir, n)):
		return w.startEmpty(n + 1)
	case w.adopt(n):
		return nil
	}
	log, err := mapFile(logPath(w.dir, n), false)
	if err != nil {
		return err
	}
	defer syscall.Munmap(log)
	if err := checkHead(log, logMagic, logPath(w.dir, n)); err != nil {
		return err
	}
	next, err := w.successor(n+1, uint64(len(log)), firstSlots)
	if err != nil {
		return err
	}
	for at := uint64(logHeader); ; {
		r, err := checkRecord(log, at)
		if err != nil {
			break // the end
		}
		if err := next.take(&r); err != nil {
			return err
		}
		at += r.size
	}
	*w = *next
	// The page of "current" may have reached the disk before those of the log that it tells of.
	w.store(untilAt, w.markedUntil())
	w.show()
	return nil
}

// startEmpty publishes generation n, which is no copy of anything yet.
func (w *writer) startEmpty(n uint64) error {
	w.store(untilAt, 0)
	w.store(roomAt, 0)
	if err := w.begin(n, firstLog, firstSlots); err != nil {
		return err
	}
	w.publish()
	return nil
}

// unwritten reports whether a file is missing, or as a power failure leaves one that was not
// synced: empty, or zeroed.
func unwritten(path string) bool { return hasMagic(path, "") }

// hasMagic compares the first eight bytes of a file, less zeros at their end.
func hasMagic(path, magic string) bool {
	f, err := os.Open(path)
	if err != nil {
		return magic == "" && errors.Is(err, os.ErrNotExist)
	}
	defer f.Close()
	var head [8]byte
	_, err = f.ReadAt(head[:], 0)
	return (err == nil || err == io.EOF) && string(bytes.TrimRight(head[:], "\x00")) == magic
}

// take replays one record, tombstone or mark of another log.
func (w *writer) take(r *record) error {
	switch {
	case r.position:
		return w.mark(string(r.value), r.writtenMS)
	case r.deleted:
		return w.remove(r.key)
	}
	return w.append(r)
}

// sweep removes the files of all generations except keep. The directory may hold files of the
// user's, so both the name and the first bytes must be those of a generation, or the file
// unwritten.
func (w *writer) sweep(keep uint64) {
	entries, _ := os.ReadDir(w.dir) // what stays takes room only
	for _, e := range entries {
		name, kind, _ := strings.Cut(e.Name(), ".")
		path, magic := filepath.Join(w.dir, e.Name()), map[string]string{"log": logMagic, "index": indexMagic}[kind]
		if n, err := strconv.ParseUint(name, 10, 64); err == nil && n != keep && magic != "" && (hasMagic(path, magic) || unwritten(path)) {
			_ = os.Remove(path)
		}
	}
}

// successor returns a writer for a new, hidden generation n. It shares the lock and the file
// "current" with w, and so must not be closed: either it replaces w, or it is dropped and a later
// sweep removes its files.
func (w *writer) successor(n, logSize, slots uint64) (*writer, error) {
	if w.removed() { // the path may lead to the files of another writer by now
		return nil, errRemoved
	}
	next := &writer{dir: w.dir, boot: w.boot, lock: w.lock, current: w.current, hidden: true}
	return next, next.begin(n, logSize, slots)
}

// begin makes an empty generation. Nobody reads it before publish.
func (w *writer) begin(n, logSize, slots uint64) error {
	logSize = (logSize + 4095) &^ 4095
	head := binary.LittleEndian.AppendUint64([]byte(logMagic), formatNumber)
	file, err := create(logPath(w.dir, n), head, int64(logSize))
	if err != nil {
		return err
	}
	head = binary.LittleEndian.AppendUint64([]byte(indexMagic), formatNumber)
	head = binary.LittleEndian.AppendUint64(head, slots)
	index, err := create(indexPath(w.dir, n), head, int64(indexHeader+8*slots))
	if err == nil {
		// The index is written by way of memory, where a full disk would end the process.
		err = errors.Join(reserve(index, int64(indexHeader+8*slots)), index.Close())
	}
	if err == nil {
		w.gen, err = openGeneration(w.dir, n, true)
	}
	if err != nil {
		return errors.Join(err, file.Close())
	}
	w.file, w.end = file, logHeader
	return nil
}

// create makes a sparse file of its final size that begins with head. Readers map a file once and
// as a whole, so it cannot grow later.
func create(path string, head []byte, size int64) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, fileMode)
	if err != nil {
		return nil, err
	}
	_, err = f.Write(head)
	if err = errors.Join(err, f.Truncate(size)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// publish switches all readers to this generation and unlinks the others. It does nothing while the
// generation is hidden.
func (w *writer) publish() {
	if w.hidden {
		return
	}
	w.vouch(0)
	w.store(generationAt, w.gen.number)
	w.note()
	w.vouch(w.boot)
	w.sweep(w.gen.number)
}

// note writes down what adopt needs.
func (w *writer) note() {
	if w.hidden {
		return
	}
	w.store(endAt, w.end)
	w.store(liveAt, w.live)
	w.store(positionAt, w.marked)
}

// vouch stores the boot ID under which the index can be trusted. Zero marks it as possibly
// inconsistent.
func (w *writer) vouch(boot uint64) {
	if !w.hidden {
		w.store(bootAt, boot)
	}
}

// remove deletes a record. Its place in the chain of its hash key stays, for the case that it
// comes back.
func (w *writer) remove(key []byte) error {
	if at, _ := w.gen.find(key, hashOf(key)); at == 0 || readRecord(w.gen.log, at).deleted {
		return nil
	}
	return w.append(&record{key: key, deleted: true})
}

// wipe appends a tombstone for each key whose newest record gone is true for. It reads the whole
// log. After an error some of the keys are deleted, and repeating it deletes the rest.
func (w *writer) wipe(gone func(hashKey, sortKey []byte, written time.Time) bool) error {
	var keys [][]byte // removing may go on to another generation
	for at := uint64(logHeader); at < w.end; {
		r := readRecord(w.gen.log, at)
		if !r.position && !r.deleted {
			prefix := document(r.key)
			if gone(prefix[2:], r.key[len(prefix):], time.UnixMilli(int64(r.writtenMS))) && w.gen.isNewest(r.key, at) {
				keys = append(keys, bytes.Clone(r.key))
			}
		}
		at += r.size
	}
	for _, k := range keys {
		if err := w.remove(k); err != nil {
			return err
		}
	}
	return nil
}

// append stores a record, which may come from another log. Readers see it at once.
//
// A known key only has its slot redirected. A new key takes a slot of its own and also becomes the
// head of its hash key's chain, which may take a second slot. append overwrites r.next and may
// switch to a new generation.
func (w *writer) append(r *record) error {
	size := uint64(recordHeader+len(r.key)+len(r.value)+alignment-1) &^ (alignment - 1)
	if size > maxRecordSize {
		return fmt.Errorf("a record of %d bytes is too large for a local copy", size)
	}
	if w.end+size+alignment > uint64(len(w.gen.log)) || 100*(w.used+2) > maxUsed*uint64(len(w.gen.slots)) {
		if err := w.grow(size); err != nil {
			return err
		}
	}
	hash := hashOf(r.key)
	old, slot := w.gen.find(r.key, hash)
	if r.next = 0; old != 0 {
		err := w.write(r, slot, tagOf(hash))
		if was := readRecord(w.gen.log, old); err == nil && !was.deleted {
			w.live -= was.size
			w.note()
		}
		return err
	}
	prefix := document(r.key)
	documentHash := hashOfDocument(prefix)
	r.next, _ = w.gen.findDocument(prefix, documentHash)
	at := w.end
	w.vouch(0) // two slots belong together
	if err := w.write(r, slot, tagOf(hash)); err != nil {
		return err
	}
	head, headSlot := w.gen.findDocument(prefix, documentHash) // the slot that was free may have been taken
	if head == 0 {
		w.used++
	}
	w.used++
	atomic.StoreUint64(headSlot, at/alignment|tagOf(documentHash)|documentBit)
	w.vouch(w.boot)
	return nil
}

// write appends a record and then points slot, if not nil, to it. The log is written by a system
// call and not through its mapping, so that a full disk is an error instead of a SIGBUS.
func (w *writer) write(r *record, slot *uint64, tag uint64) error {
	w.buf = appendRecord(w.buf[:0], r)
	if _, err := w.file.WriteAt(w.buf, int64(w.end)); err != nil {
		return fmt.Errorf("write the local copy of the table: %w", err)
	}
	at := w.end
	w.end += uint64(len(w.buf))
	if !r.deleted && !r.position {
		w.live += uint64(len(w.buf))
	}
	if r.position { // the next one replaces it
		w.marked = at
	}
	w.note() // before a slot leads there
	if slot != nil {
		atomic.StoreUint64(slot, at/alignment|tag)
	}
	return nil
}

// reach saves the cursor in the file "current", without a system call. Doing so between marks keeps
// a restarted process from replaying changes, which would show readers older values than they have
// already seen. The two buffers are used alternately and switched by an atomic store, so a dying
// process never leaves a torn cursor.
func (w *writer) reach(cursor string) {
	w.cursor = cursor
	if w.hidden {
		return
	}
	if len(cursor) > roomSize-8 { // of very many shards; the marks have to do
		w.store(roomAt, 0)
		return
	}
	other := 1 + w.load(roomAt)&1
	room := w.current[roomsAt+(other-1)*roomSize:]
	binary.LittleEndian.PutUint64(room, uint64(len(cursor)))
	copy(room[8:roomSize], cursor)
	w.store(roomAt, other)
}

// reached gives what the last process noted by reach, if it did.
func (w *writer) reached() string {
	which := w.load(roomAt)
	if which != 1 && which != 2 {
		return ""
	}
	room := w.current[roomsAt+(which-1)*roomSize:][:roomSize]
	return string(room[8:][:min(binary.LittleEndian.Uint64(room), roomSize-8)])
}

// mark appends the cursor to the log, without syncing it. untilMS is kept with it, and published: the
// Unix time in milliseconds up to which the copy is complete.
func (w *writer) mark(cursor string, untilMS uint64) error {
	size := uint64(recordHeader + len(cursor) + 2*alignment)
	if w.end+size > uint64(len(w.gen.log)) {
		if err := w.grow(size); err != nil {
			return err
		}
	}
	if err := w.write(&record{position: true, value: []byte(cursor), writtenMS: untilMS}, nil, 0); err != nil {
		return err
	}
	w.reach(cursor)
	if !w.hidden {
		w.store(untilAt, untilMS)
	}
	return nil
}

// markedUntil is the time of the last mark, 0 if the log has none.
func (w *writer) markedUntil() uint64 {
	if w.marked == 0 {
		return 0
	}
	defer runtime.KeepAlive(w.gen)
	return readRecord(w.gen.log, w.marked).writtenMS
}

// grow compacts the live records into a new generation with room for at least more additional
// bytes. The log is sized from the live data, so it may also shrink. Readers use the old generation
// meanwhile, and the disk must hold both.
func (w *writer) grow(more uint64) error {
	slots := uint64(firstSlots)
	for slots < growth*w.used {
		slots *= 2
	}
	next, err := w.successor(w.gen.number+1, max(firstLog, growth*(w.live+more)), slots)
	if err != nil {
		return err
	}
	now := nowSec()
	for at := uint64(logHeader); at < w.end; {
		r := readRecord(w.gen.log, at)
		if !r.position && r.live(now) && w.gen.isNewest(r.key, at) { // nobody tells again of those that have expired
			if err := next.append(&r); err != nil {
				return err
			}
		}
		at += r.size
	}
	if w.cursor != "" {
		if err := next.mark(w.cursor, w.markedUntil()); err != nil {
			return err
		}
	}
	next.hidden = w.hidden
	w.replace(next)
	return nil
}

// replace continues with the generation of next, and publishes it unless it is hidden. If the
// generation being left was hidden, no reader has it and its files are removed at once.
func (w *writer) replace(next *writer) {
	old, number, hidden := w.file, w.gen.number, w.hidden
	*w = *next
	w.publish()
	_ = old.Close() // of no use any more
	if hidden {
		_ = os.Remove(logPath(w.dir, number))
		_ = os.Remove(indexPath(w.dir, number))
	}
}

// anew starts an empty, hidden generation for a fresh copy of the table. Readers stay on the
// published generation until show.
func (w *writer) anew() error {
	next, err := w.successor(w.gen.number+1, firstLog, firstSlots)
	if err != nil {
		return err
	}
	w.replace(next)
	return nil
}

// show lets readers have what was filled since anew, or restored.
func (w *writer) show() {
	if w.hidden {
		w.hidden = false
		w.store(roomAt, 0) // that is about the old one
		w.publish()
	}
}

// removed reports whether the directory was deleted, renamed or replaced: its path no longer leads
// to the file that w has locked. The lock then excludes nobody, and w must not create or remove
// files under that path.
func (w *writer) removed() bool {
	mine, err := w.lock.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(w.lock.Name())
	return errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(mine, there)
}

// abandon tells readers to look for another copy. They keep this one until that is complete.
func (w *writer) abandon() {
	w.store(generationAt, abandoned)
}

// sync makes the log durable. The index is never synced, since it is rebuilt after a power loss.
func (w *writer) sync() error { return w.file.Sync() }

func (w *writer) close() error {
	var errs []error
	if w.file != nil {
		if w.removed() {
			w.abandon()
		}
		errs = append(errs, w.file.Sync(), w.file.Close())
	}
	if w.current != nil {
		errs = append(errs, syscall.Munmap(w.current))
	}
	return errors.Join(append(errs, w.lock.Close())...)
}
