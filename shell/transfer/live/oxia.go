package live

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/xxh3"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// The copy has two phases. First, shard by shard, it notes the position of the notification stream
// and then scans all records. Second, it replays the notifications from the noted positions, which
// covers whatever was written during the scan. A notification only tells which key to read again
// from the source, so replaying one twice does no harm.
//
// Secondary indexes are read once per run, before a shard's scan. Index entries that change later
// are not picked up.

// Oxia copies a namespace of a running Oxia into an ordered table, by what its clients can
// read. What is written meanwhile is copied, too.
type Oxia struct {
	From      string // host:port of a server, with tls:// in front if it wants that
	Namespace string
	Token     string   // empty: none
	Indexes   []string // that records are in: no client can ask for their names
	To        *client.Ordered
	Natural   bool                  // its keys are in the natural order, as those of the namespace must be then
	Count     int                   // of its partitions: 1, or as many as the namespace has shards
	Copied    func(records int)     // is told of progress
	Keep      func(OxiaState) error // writes down how far this is
	State     OxiaState
	// VersionsMayRecur is set by Run if the table has refused to skip the copied versions.
	VersionsMayRecur bool

	mu     sync.Mutex // held while changes of one shard are copied
	conns  map[string]*grpc.ClientConn
	shards []oxiaShard
	// skipped is the version from which the table goes on.
	skipped int64
	// sessions holds the substitutes in the target, by shard and session ID of the source.
	sessions map[[2]int64]*client.Session
}

// OxiaState is how far a copy is, by shard.
type OxiaState map[int64]*OxiaProgress

// OxiaProgress is the progress in one shard. It advances only after the target has acknowledged the
// writes. A resumed scan starts at Last and so copies that record again.
type OxiaProgress struct {
	Last    string // key copied
	Copied  bool   // all records are; changes follow
	Changes int64  // position of the last change that is copied, too
}

type oxiaShard struct {
	wire.OxiaClientClient
	id      int64
	place   string                          // a partition key that leads to it
	indexed map[string][]client.WriteOption // the index entries of its records, by key
}

const (
	maxOxiaMessage = 256 << 20 // that a server may send
	// ownerLess is for how long ephemeral records outlive the copy, for their owners to
	// come and put them anew.
	ownerLess = 5 * time.Minute
	// quiet is after how long without a change a shard that answers has told all of them.
	quiet = time.Second
	// versionGap is the least distance between the copied versions and those that the table assigns. It covers
	// the records that the source has deleted, whose versions clients may still hold.
	versionGap = 1 << 32
)

// Run copies all records, then the changes since it began. With follow it continues with changes
// until ctx is done, and that is not an error.
//
// Calls to the source are not retried. After an error, such as a change of leader there, run it
// again with the State last given to Keep. Keep and Copied are never called concurrently.
func (o *Oxia) Run(ctx context.Context, follow bool) error {
	o.shards, o.conns, o.sessions = nil, map[string]*grpc.ClientConn{}, map[[2]int64]*client.Session{}
	defer func() {
		for _, s := range o.sessions {
			s.Abandon()
		}
		for _, c := range o.conns {
			_ = c.Close()
		}
	}()
	if o.Token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+o.Token)
	}
	if err := o.find(ctx); err != nil {
		return fmt.Errorf("namespace %s at %s: %w", o.Namespace, o.From, err)
	}
	o.skipped, o.VersionsMayRecur = 0, false
	if err := o.skipPast(ctx, 0); err != nil {
		return err
	}
	for _, s := range o.shards {
		if err := o.copyShard(ctx, s); err != nil {
			return fmt.Errorf("shard %d of %s: %w", s.id, o.Namespace, err)
		}
	}
	group, together := errgroup.WithContext(ctx)
	for _, s := range o.shards {
		group.Go(func() error { return o.changes(together, s, follow) })
	}
	if err := group.Wait(); !follow || ctx.Err() == nil {
		return err
	}
	return nil // the way that following ends
}

// dial returns a client for a server, with one connection per address. If From asks for TLS, it is
// used for all leaders, however they are advertised.
func (o *Oxia) dial(address string) (wire.OxiaClientClient, error) {
	if c := o.conns[address]; c != nil {
		return wire.NewOxiaClientClient(c), nil
	}
	host, encrypted := strings.CutPrefix(address, "tls://")
	proof := insecure.NewCredentials()
	if encrypted || strings.HasPrefix(o.From, "tls://") {
		proof = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	c, err := grpc.NewClient(host, grpc.WithTransportCredentials(proof), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxOxiaMessage)))
	if err != nil {
		return nil, err
	}
	o.conns[address] = c
	return wire.NewOxiaClientClient(c), nil
}

// find reads the current assignment of shards to leaders. Later updates of it are not followed.
func (o *Oxia) find(ctx context.Context) error {
	c, err := o.dial(o.From)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.GetShardAssignments(ctx, &wire.ShardAssignmentsRequest{Namespace: o.Namespace})
	if err != nil {
		return err
	}
	told, err := stream.Recv()
	if err != nil {
		return err
	}
	if err := o.checkOrder(told.Namespaces[o.Namespace].GetKeySorting()); err != nil {
		return err
	}
	return o.assign(told.Namespaces[o.Namespace].GetAssignments())
}

// assign connects to the leader of each shard. With several partitions, each shard must correspond
// to one of them: a record's hash is unknown, so a shard cannot be divided.
func (o *Oxia) assign(shards []*wire.ShardAssignment) error {
	if len(shards) == 0 {
		return errors.New("the namespace has no shards")
	}
	if o.Count != 1 && o.Count != len(shards) {
		return fmt.Errorf("the table must have one partition, or as many partitions as the namespace has shards (%d), but has %d",
			len(shards), o.Count)
	}
	partition := func(hash uint32) int32 { return key.PartitionAt(uint16(hash>>16), int32(o.Count)) }
	for _, a := range shards {
		hashes := cmp.Or(a.GetInt32HashRange(), &wire.Int32HashRange{MaxHashInclusive: math.MaxUint32})
		if hashes.MinHashInclusive > hashes.MaxHashInclusive { // placeIn would search for ever
			return fmt.Errorf("shard %d has an empty hash range", a.Shard)
		}
		if partition(hashes.MinHashInclusive) != partition(hashes.MaxHashInclusive) {
			return errors.New("the source's shards differ in size: create the table with one partition")
		}
		leader, err := o.dial(a.Leader)
		if err != nil {
			return err
		}
		o.shards = append(o.shards, oxiaShard{leader, a.Shard, placeIn(hashes), map[string][]client.WriteOption{}})
	}
	return nil
}

// checkOrder refuses a table in which ranges mean other keys. Older servers do not tell their order.
func (o *Oxia) checkOrder(told wire.KeySorting) error {
	switch {
	case told == wire.KeySorting_KEY_SORTING_NATURAL && !o.Natural:
		return errors.New("the source sorts its keys in natural order: create the table with --envs storage.key_order=natural")
	case told == wire.KeySorting_KEY_SORTING_HIERARCHICAL && o.Natural:
		return errors.New("the source sorts its keys in hierarchical order: create the table without storage.key_order")
	}
	return nil
}

// placeIn returns a partition key whose hash lies in r. Oxia does not reveal the partition key with
// which a record was written, so this substitute keeps the records of a shard together in the
// corresponding partition.
func placeIn(r *wire.Int32HashRange) string {
	for i := 0; ; i++ {
		text := strconv.Itoa(i)
		if h := uint32(xxh3.HashString(text)); r.MinHashInclusive <= h && h <= r.MaxHashInclusive {
			return text
		}
	}
}

// copyShard scans a shard. The position of its notifications is taken before the first record is
// read and is kept on resuming, so that no write falls between the two phases. Indexes are read
// even if the scan is done, because each later put replaces the record's index entries.
func (o *Oxia) copyShard(ctx context.Context, s oxiaShard) error {
	at := o.State[s.id]
	if at == nil {
		position, err := s.position(ctx)
		if err != nil {
			return err
		}
		at = &OxiaProgress{Changes: position}
		o.State[s.id] = at
	}
	for _, index := range o.Indexes {
		if err := o.readIndex(ctx, s, index); err != nil {
			return fmt.Errorf("index %s: %w", index, err)
		}
	}
	if at.Copied {
		return nil
	}
	stream, err := s.RangeScan(ctx, &wire.RangeScanRequest{Shard: &s.id, StartInclusive: at.Last})
	if err != nil {
		return err
	}
	for {
		page, err := stream.Recv()
		if err == io.EOF {
			at.Copied = true
			return o.Keep(o.State)
		}
		if err != nil {
			return err
		}
		for _, r := range page.Records {
			if err := o.put(ctx, s, r.GetKey(), r); err != nil {
				return fmt.Errorf("record %q: %w", r.GetKey(), err)
			}
			at.Last = r.GetKey()
		}
		o.Copied(len(page.Records))
		if err := o.Keep(o.State); err != nil {
			return err
		}
	}
}

// position returns the shard's current offset. A notification stream that is opened without an
// offset begins with an empty batch that carries it.
func (s oxiaShard) position(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := s.GetNotifications(ctx, &wire.NotificationsRequest{Shard: s.id})
	if err != nil {
		return 0, err
	}
	first, err := stream.Recv()
	return first.GetOffset(), err
}

// readIndex walks a secondary index and stores in s.indexed which entries point to each record,
// because reading a record does not return them. The whole index is held in memory.
func (o *Oxia) readIndex(ctx context.Context, s oxiaShard, index string) error {
	for from, how := "", wire.KeyComparisonType_CEILING; ; how = wire.KeyComparisonType_HIGHER {
		found, err := s.get(ctx, &wire.GetRequest{Key: from, ComparisonType: how, SecondaryIndexName: &index})
		if err != nil || found.Status != wire.Status_OK {
			return err
		}
		from = found.GetSecondaryIndexKey()
		stream, err := s.List(ctx, &wire.ListRequest{Shard: &s.id, StartInclusive: from, EndExclusive: from + "\x00", SecondaryIndexName: &index})
		for err == nil {
			var page *wire.ListResponse
			page, err = stream.Recv()
			for _, k := range page.GetKeys() {
				s.indexed[k] = append(s.indexed[k], client.Under(index, from))
			}
		}
		if err != io.EOF {
			return err
		}
	}
}

func (s oxiaShard) get(ctx context.Context, q *wire.GetRequest) (*wire.GetResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // frees the stream, which is not read to its end
	stream, err := s.Read(ctx, &wire.ReadRequest{Shard: &s.id, Gets: []*wire.GetRequest{q}})
	if err != nil {
		return nil, err
	}
	page, err := stream.Recv()
	if err != nil || len(page.Gets) == 0 {
		return nil, errors.Join(err, errors.New("the source did not reply to a Get request"))
	}
	return page.Gets[0], nil
}

// put writes a record with its version and index entries. Sessions cannot be transferred, so each
// session of the source gets a substitute in the target. Run keeps those alive and finally abandons
// them, which leaves their records for the time ownerLess.
func (o *Oxia) put(ctx context.Context, s oxiaShard, k string, r *wire.GetResponse) error {
	if r.Version == nil {
		return errors.New("the source returned a record with no version")
	}
	if err := o.skipPast(ctx, r.Version.GetVersionId()); err != nil {
		return err
	}
	options := append([]client.WriteOption{
		client.With(s.place), client.Keeping(r.Version.GetVersionId(), r.Version.GetModificationsCount()), client.By(r.Version.GetClientIdentity()),
	}, s.indexed[k]...)
	if r.Version.SessionId != nil {
		owner := [2]int64{s.id, *r.Version.SessionId}
		if o.sessions[owner] == nil {
			session, err := o.To.Session(r.Version.GetClientIdentity(), ownerLess)
			if err != nil {
				return err
			}
			o.sessions[owner] = session
		}
		options = append(options, client.OwnedBy(o.sessions[owner]))
	}
	_, err := o.To.Put(ctx, k, r.Value, options...)
	return err
}

// skipPast keeps the table from assigning a version of the source again, for a stale condition would then
// hold: the former holder of a lock could release that of the next. It concerns all partitions, because a key
// that is deleted and put again may go to another.
func (o *Oxia) skipPast(ctx context.Context, version int64) error {
	version = min(version, kv.MaxSkippedVersion-2*versionGap)
	if o.VersionsMayRecur || version+versionGap <= o.skipped {
		return nil
	}
	switch err := toolapi.Of(o.To).SkipVersions(ctx, version+2*versionGap); {
	case errors.Is(err, client.ErrInvalidArgument), errors.Is(err, client.ErrDenied):
		o.VersionsMayRecur = true
	case err != nil:
		return err
	default:
		o.skipped = version + 2*versionGap
	}
	return nil
}

// changes replays a shard's notifications from the saved position. Without follow it stops at the
// position that the shard had on entry, or when it falls silent: not every position has a notification.
func (o *Oxia) changes(ctx context.Context, s oxiaShard, follow bool) error {
	at := o.State[s.id]
	last, err := s.position(ctx)
	if err != nil {
		return err
	}
	listening, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stream, err := s.GetNotifications(listening, &wire.NotificationsRequest{Shard: s.id, StartOffsetExclusive: &at.Changes})
	if err != nil {
		return err
	}
	for follow || at.Changes < last {
		waiting, received := context.WithCancel(listening)
		if !follow {
			go s.endOnSilence(waiting, cancel)
		}
		batch, err := stream.Recv()
		received()
		switch cause := context.Cause(listening); {
		case errors.Is(cause, errSilent):
			return ctx.Err()
		case err != nil:
			return cmp.Or(cause, err)
		}
		if err := o.copyChanges(ctx, s, at, batch); err != nil {
			return err
		}
	}
	return nil
}

var errSilent = errors.New("the shard has no further changes")

// endOnSilence calls end unless ctx is done first. A server that hangs is silent too, so only the
// silence counts that follows its answer to another request.
func (s oxiaShard) endOnSilence(ctx context.Context, end func(cause error)) {
	pause := func() {
		select {
		case <-ctx.Done():
		case <-time.After(quiet):
		}
	}
	if pause(); ctx.Err() != nil {
		return
	}
	_, err := s.position(ctx)
	if pause(); ctx.Err() == nil {
		end(cmp.Or(err, errSilent))
	}
}

// copyChanges applies a batch and saves its offset. Shards take turns, since they share the
// sessions and State, and perhaps a partition.
func (o *Oxia) copyChanges(ctx context.Context, s oxiaShard, at *OxiaProgress, batch *wire.NotificationBatch) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range batch.Notifications {
		if err := o.change(ctx, s, n); err != nil {
			return fmt.Errorf("change of %q: %w", n.GetKey(), err)
		}
	}
	at.Changes = batch.Offset
	o.Copied(len(batch.Notifications))
	return o.Keep(o.State)
}

// change applies one notification. A range deletion is not replayed as such. Each key that the
// target has in the range is checked against the source, where it may have been written again.
func (o *Oxia) change(ctx context.Context, s oxiaShard, n *wire.NotificationEntry) error {
	if n.Value.GetType() != wire.NotificationType_KEY_RANGE_DELETED {
		return o.renew(ctx, s, n.GetKey())
	}
	for r, err := range o.To.Scan(ctx, n.GetKey(), n.Value.GetKeyRangeLast()) {
		if err == nil {
			err = o.renew(ctx, s, r.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// renew copies the current state of a key from shard s to its partition. If all shards share one
// partition, the record there may stem from any of them, and is deleted only if none has the key.
func (o *Oxia) renew(ctx context.Context, s oxiaShard, k string) error {
	sources := []oxiaShard{s}
	if o.Count == 1 {
		sources = append(sources, o.shards...)
	}
	for _, in := range sources {
		found, err := in.get(ctx, &wire.GetRequest{Key: k, IncludeValue: true})
		if err != nil {
			return err
		}
		if found.Status == wire.Status_OK {
			return o.put(ctx, in, k, found)
		}
	}
	if err := o.To.Delete(ctx, k, client.With(s.place)); !errors.Is(err, client.ErrNotFound) {
		return err
	}
	return nil
}
