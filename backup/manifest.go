// Package backup has the form of backups: what lies under which name, and what of it belongs
// together. Replica servers write the files of their shards, the leading meta server the
// manifest.
//
//	cluster                               name of the cluster whose backups these are
//	backups/20261217-030000-nightly.json  a manifest: written last, so that a backup is whole or none
//	files/ab/abcd…                        a file of one or more backups, by the hash of its content
//	files/ab/abcd….damaged                says that this file has failed its checksum
//	garbage/20261217-030000.json          names of files that no manifest needed any more then
//	catalogs/CLUSTER                      what has become of the tables; see plan.Catalog
//	changes/…                             see Series
//
// Every manifest lists all files of its backup, so no backup depends on another. Backups are
// incremental all the same, because a file that is already in the store is not uploaded again. A
// backup is consistent within each shard, but its shards are copied at different moments; see Cut
// for what that means to transactions.
//
// Package replica/saver uploads the files, replica/archive the changes, and replica/restore restores
// from both. Package store gives access to the directory or bucket.
package backup

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

const (
	manifestFormat = 1
	manifestDir    = "backups/"
	filesDir       = "files/"
	clusterObject  = store.Mark
	manifestSuffix = ".json"
)

// ErrDamaged: what lies in the store is not what was put there.
var ErrDamaged = errors.New("backup is damaged")

// damage has the errors that say something about the content of a store. Any other may be a failed request.
var damage = []error{ErrDamaged, ErrNotArchived, store.ErrNotExist, store.ErrSealed, store.ErrCold}

// IsDamage reports whether err says that something in a store is missing or wrong, as opposed to unknown.
func IsDamage(err error) bool {
	return slices.ContainsFunc(damage, func(kind error) bool { return errors.Is(err, kind) })
}

// TellsOfDamage reports whether a restore error is permanent until the backup is repaired. It has
// to match text, because replica reports carry errors only as strings.
func TellsOfDamage(text string) bool {
	return slices.ContainsFunc(damage, func(err error) bool { return strings.Contains(text, err.Error()) })
}

// Manifest describes a backup.
type Manifest struct {
	Format  int
	ID      string
	Plan    string // that it was made by
	Cluster string
	Ended   time.Time
	Tables  []Table
	Rules   string `json:",omitempty"` // users, roles and grants, of a backup of everything
	// Modules are the sources of user-defined functions, by file name.
	Modules map[string]string `json:",omitempty"`
	// All says that it has all tables of its time. Backups of the first release never say so.
	All bool `json:",omitempty"`
	// Extra says that it was made outside the schedule of its plan; see Retire.
	Extra bool `json:",omitempty"`
	// Catalog names the object with the cluster's catalog, so that Verify notices its loss.
	// It is empty in the backups of earlier releases.
	Catalog string `json:",omitempty"`
}

// Table describes a table in a backup. Number, unlike Name and ID, is never that of another table,
// and links the backup to the archived changes.
type Table struct {
	Name       string
	ID         int32
	Number     int64
	Partitions int32
	Replicas   int32
	Envs       map[string]string
	Shards     []Shard
	// Cut is set if the table can be restored with whole transactions.
	Cut *Cut `json:",omitempty"`
}

// Shard is what one replica held at one moment. Each shard has a moment of its own.
type Shard struct {
	Number  int32
	Slots   key.Slots
	Node    string        // that it comes from
	UntilMS uint64        // nothing in it was written later, by the clock of the shard
	At      feed.Position // everything up to here is in it
	// Transacts says that a shard of model records has had transactions across hash keys.
	Transacts bool `json:",omitempty"`
	// Indexed says that the files may have an index of records, even if the table's settings no longer name one.
	Indexed bool `json:",omitempty"`
	// IndexLevel, if Indexed, is a release level that suffices for those indexes. Level 9 did not write it.
	IndexLevel int32 `json:",omitempty"`
	Files      []File
}

// File describes one file of a shard's RocksDB checkpoint. Size and hash are those of the
// plaintext, also in an encrypted store.
type File struct {
	Name   string
	Size   int64
	SHA256 string // of its content, in hex
}

// Summarize says what a manifest holds.
func (m *Manifest) Summarize() plan.Summary {
	s := plan.Summary{
		ID: m.ID, Plan: m.Plan, Cluster: m.Cluster, Ended: m.Ended, Bytes: m.Bytes(),
		All: m.hasAllTables(), Users: m.Rules != "",
	}
	for i := range m.Tables {
		s.Tables = append(s.Tables, plan.TableSummary{Name: m.Tables[i].Name, Bytes: m.Tables[i].Bytes(), Number: m.Tables[i].Number})
	}
	return s
}

// Bytes is the size of the table's files.
func (t *Table) Bytes() (n int64) {
	for i := range t.Shards {
		for _, f := range t.Shards[i].Files {
			n += f.Size
		}
	}
	return n
}

// Bytes is the size of all files.
func (m *Manifest) Bytes() (n int64) {
	for i := range m.Tables {
		n += m.Tables[i].Bytes()
	}
	return n
}

// Table finds one by its name.
func (m *Manifest) Table(name string) *Table {
	i := slices.IndexFunc(m.Tables, func(t Table) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	return &m.Tables[i]
}

// Numbered finds a table by its number, or returns nil.
func (m *Manifest) Numbered(number int64) *Table {
	i := slices.IndexFunc(m.Tables, func(t Table) bool { return t.Number == number })
	if i < 0 {
		return nil
	}
	return &m.Tables[i]
}

// Holding is the shard that had all of these slots, or nil.
func (t *Table) Holding(slots key.Slots) *Shard {
	i := slices.IndexFunc(t.Shards, func(s Shard) bool { return s.Slots.Holds(slots) })
	if i < 0 {
		return nil
	}
	return &t.Shards[i]
}

// ObjectOf returns the name of the object that holds the file with the hex SHA-256 sum. With an
// encryption key the name is an HMAC of the sum, so that a listing does not reveal whether the
// store holds some known file.
func ObjectOf(sum string, key []byte) string {
	if len(key) > 0 {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(sum))
		sum = hex.EncodeToString(h.Sum(nil))
	}
	return filesDir + sum[:2] + "/" + sum
}

func manifestName(id string) string { return manifestDir + id + manifestSuffix }

// Write stores the manifest, which makes the backup visible; all its files must be in the store by
// then. The object is indented JSON followed by a line with its SHA-256. Read relies on the
// indentation to find where the JSON ends.
func (m *Manifest) Write(ctx context.Context, s store.Store) error {
	m.Format = manifestFormat
	text, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return err
	}
	sum := sha256.Sum256(text)
	text = fmt.Appendf(text, "\n%x\n", sum)
	return putAll(ctx, s, manifestName(m.ID), text)
}

// Whole checks the manifest's files against a listing of the store; see Inventory.Check. Verify reads all contents.
func (m *Manifest) Whole(ctx context.Context, s store.Store, key []byte) error {
	there, err := m.storedFiles(ctx, s, key)
	if err != nil {
		return err
	}
	return newInventory(s, key, there).Check(ctx, m.Tables...)
}

// maxOpened bounds the requests of openOldest, for which a command waits.
const maxOpened = 4 * store.Parallel

// openOldest checks that objects can be opened. Of many it takes the oldest, which are archived first.
func openOldest(ctx context.Context, s store.Store, objects []store.Object) error {
	slices.SortFunc(objects, func(a, b store.Object) int { return a.Modified.Compare(b.Modified) })
	return store.Each(ctx, store.Parallel, objects[:min(len(objects), maxOpened)], func(_ int, o store.Object) error {
		r, err := s.Get(ctx, o.Name)
		if err != nil {
			return err
		}
		return r.Close()
	})
}

// storedFiles lists the directories in which the manifest has files. One listing of them all would make its
// requests one after another.
func (m *Manifest) storedFiles(ctx context.Context, s store.Store, key []byte) ([]store.Object, error) {
	dirs := map[string]bool{}
	_ = m.eachFile(func(_ *Table, _ *Shard, f *File) error { // the visitor never fails
		dirs[path.Dir(ObjectOf(f.SHA256, key))+"/"] = true
		return nil
	})
	lists := make([][]store.Object, len(dirs))
	err := store.Each(ctx, store.Parallel, slices.Sorted(maps.Keys(dirs)), func(i int, dir string) (err error) {
		lists[i], err = s.List(ctx, dir)
		return err
	})
	return slices.Concat(lists...), err
}

// eachFile visits files until one fails.
func (m *Manifest) eachFile(visit func(*Table, *Shard, *File) error) error {
	for i := range m.Tables {
		t := &m.Tables[i]
		for j := range t.Shards {
			for k := range t.Shards[j].Files {
				if err := visit(t, &t.Shards[j], &t.Shards[j].Files[k]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Read gets the manifest of a backup. Errors wrap store.ErrNotExist or ErrDamaged, or come
// from the store.
func Read(ctx context.Context, s store.Store, id string) (*Manifest, error) {
	m, err := readManifest(ctx, s, id)
	if err == nil && m.ID != id {
		return nil, fmt.Errorf("%w: %s contains the manifest of backup %s", ErrDamaged, manifestName(id), m.ID)
	}
	return m, err
}

// readManifest is Read for a manifest that may have been copied or renamed to id.
func readManifest(ctx context.Context, s store.Store, id string) (*Manifest, error) {
	text, err := readAll(ctx, s, manifestName(id))
	if err != nil {
		return nil, fmt.Errorf("backup %s: %w", id, err)
	}
	body, last, _ := bytes.Cut(bytes.TrimSuffix(text, []byte("\n")), []byte("\n}\n"))
	body = append(body, "\n}"...)
	if sum := sha256.Sum256(body); hex.EncodeToString(sum[:]) != string(last) {
		return nil, fmt.Errorf("%w: the checksum at the end of %s does not match its content", ErrDamaged, manifestName(id))
	}
	m := new(Manifest)
	if err := json.Unmarshal(body, m); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, manifestName(id), err)
	}
	if m.Format != manifestFormat {
		return nil, fmt.Errorf("backup %s has format %d, but this build supports only format %d; use the newer release", id,
			m.Format, manifestFormat)
	}
	if err := m.eachFile(func(_ *Table, _ *Shard, f *File) error { return f.check() }); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, manifestName(id), err)
	}
	return m, nil
}

// check validates a file entry from a manifest. Its name and hash are used in paths, so a crafted
// entry could otherwise escape the directory being restored.
func (f *File) check() error {
	if sum, err := hex.DecodeString(f.SHA256); err != nil || len(sum) != sha256.Size || path.Base(f.Name) != f.Name || f.Name[0] == '.' {
		return fmt.Errorf("invalid file name %q or hash %q", f.Name, f.SHA256)
	}
	return nil
}

func putAll(ctx context.Context, s store.Store, name string, content []byte) error {
	return s.Put(ctx, name, int64(len(content)), bytes.NewReader(content))
}

func readAll(ctx context.Context, s store.Store, name string) ([]byte, error) {
	r, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(r)
	return text, errors.Join(err, r.Close())
}

// IDs lists the backups without reading them. An id starts with the time at which the backup began,
// so the order of names is oldest first. Objects with other names are passed over.
func IDs(ctx context.Context, s store.Store) (ids []string, err error) {
	objects, err := s.List(ctx, manifestDir)
	for _, o := range objects {
		id := strings.TrimSuffix(path.Base(o.Name), manifestSuffix)
		if o.Name == manifestName(id) && isID(id) {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// isID reports whether id is a time, followed by nothing or by the name of a plan.
func isID(id string) bool {
	began, err := plan.Began(id)
	rest := strings.TrimPrefix(id, plan.Stamp(began))
	return err == nil && (rest == "" || (rest[0] == '-' && plan.ValidName(rest[1:])))
}

// Latest is the name of the newest backup, or an error that says that there is none.
func Latest(ctx context.Context, s store.Store) (string, error) {
	ids, err := IDs(ctx, s)
	if err == nil && len(ids) == 0 {
		err = fmt.Errorf("%w: there is no backup in this location", store.ErrNotExist)
	}
	if err != nil {
		return "", err
	}
	return ids[len(ids)-1], nil
}

// Claim marks a store as belonging to a cluster, or fails if it belongs to another one. Clusters
// must not share a store, because each could collect the other's files as garbage. Since names need
// not be unique, cluster should include the cluster's random number.
//
// The check and the write are not atomic: Claim guards against mistakes, and is not a lock.
func Claim(ctx context.Context, s store.Store, cluster string) error {
	owner, err := readAll(ctx, s, clusterObject)
	switch {
	case errors.Is(err, store.ErrNotExist):
		return putAll(ctx, s, clusterObject, []byte(cluster))
	case err != nil:
		return err
	case string(owner) != cluster:
		return fmt.Errorf("this location holds the backups of cluster %q, but this cluster is %q; choose another location",
			owner, cluster)
	}
	return nil
}

// Open opens a file and checks it while it is read: the last Read fails if it is not the
// one that the manifest means. A damaged file is marked in the store, so that no backup reuses it.
func (f *File) Open(ctx context.Context, s store.Store, key []byte) (io.ReadCloser, error) {
	object := ObjectOf(f.SHA256, key)
	failed := func(err error) error { return noteDamage(ctx, s, object, err) }
	r, err := s.Get(ctx, object)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name, failed(err))
	}
	return &checked{ReadCloser: r, f: f, object: object, hash: sha256.New(), failed: failed}, nil
}

// checked hashes a file as it is read, and replaces io.EOF by ErrDamaged if size or hash are wrong.
type checked struct {
	io.ReadCloser
	f      *File
	object string
	hash   hash.Hash
	size   int64
	failed func(error) error
}

func (c *checked) Read(b []byte) (int, error) {
	n, err := c.ReadCloser.Read(b)
	c.hash.Write(b[:n])
	c.size += int64(n)
	if errors.Is(err, io.EOF) && (c.size != c.f.Size || hex.EncodeToString(c.hash.Sum(nil)) != c.f.SHA256) {
		err = fmt.Errorf("%w: the size or checksum of %s does not match the manifest (%s)",
			ErrDamaged, c.f.Name, c.object)
	}
	return n, c.failed(err)
}

// Verify reads all files of a backup, and the changes archived since, and says what is wrong
// with them. progress is told the bytes of files that were read.
//
// It goes on after a bad file and returns all problems joined. A file that several shards share is
// read once. The databases are not opened, so this proves that the store has what was uploaded, and
// not that the replicas were sound.
func (m *Manifest) Verify(ctx context.Context, s store.Store, key []byte, progress func(bytes int64)) error {
	var bad []error
	seen := map[string]bool{}
	err := m.eachFile(func(t *Table, shard *Shard, f *File) error {
		if seen[f.SHA256] {
			return nil
		}
		seen[f.SHA256] = true
		if err := f.verify(ctx, s, key); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			bad = append(bad, fmt.Errorf("table %s, shard %d: %w", t.Name, shard.Number, err))
		}
		progress(f.Size)
		return nil
	})
	if err != nil {
		return err
	}
	return errors.Join(append(bad, m.verifyArchives(ctx, s))...)
}

func (f *File) verify(ctx context.Context, s store.Store, key []byte) error {
	r, err := f.Open(ctx, s, key)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	if err == nil {
		err = noteIntact(ctx, s, ObjectOf(f.SHA256, key))
	}
	return errors.Join(err, r.Close())
}
