//go:build unix

package ikvclient

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/documents"
	"github.com/arionkv/arion/client/embedded"
)

// IKVClientFactory makes readers and writers. Both are safe for concurrent use and do no I/O before
// Startup. Startup and Shutdown may be called repeatedly, and in turns.
type IKVClientFactory struct{}

// IKVReader reads documents from a copy on this machine. A primary key is a string or a
// []byte.
type IKVReader interface {
	// Startup returns when the copy has caught up. If that takes more than a minute and there is an
	// older copy, it returns with that one, which keeps catching up in the background.
	Startup() error
	Shutdown() error
	// GetBytesValue tells whether there is such a field, and gives its value.
	GetBytesValue(primaryKey any, fieldName string) (bool, []byte, error)
	GetStringValue(primaryKey any, fieldName string) (bool, string, error)
	// MultiGetBytesValues gives, for each key, the value of each field; nil = there is none.
	MultiGetBytesValues(primaryKeys []any, fieldNames []string) ([][]byte, error)
	// HealthCheck reports whether the reader is started. It says nothing of the copy's age.
	HealthCheck() (bool, error)
}

// IKVWriter writes documents. Each call returns when the servers have stored it.
type IKVWriter interface {
	Startup() error
	Shutdown() error
	UpsertFields(document *IKVDocument) error
	DeleteFields(document *IKVDocument, fieldsToDelete []string) error
	DeleteDocument(document *IKVDocument) error
	// DropFieldsByName, DropFieldsByNamePrefix and DropAllFields are about all documents.
	DropFieldsByName(fieldNames []string) error
	DropFieldsByNamePrefix(fieldNamePrefixes []string) error
	DropAllFields() error
	HealthCheck() (bool, error)
}

var errNotStarted = errors.New("not started: call Startup first")

// CreateNewReader makes a reader.
func (IKVClientFactory) CreateNewReader(o *ClientOptions) (IKVReader, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.mount == "" {
		return nil, errors.New("the mount directory is missing")
	}
	return &reader{o: *o}, nil
}

// CreateNewWriter makes a writer.
func (IKVClientFactory) CreateNewWriter(o *ClientOptions) (IKVWriter, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	return &writer{o: *o}, nil
}

func (o *ClientOptions) connection() []client.Option {
	options := documents.Login(o.cert, o.account, o.passkey)
	if o.log != nil {
		options = append(options, o.log.ClientOptions()...)
	}
	return options
}

// reader keeps its copy in a directory named after the store, below the mount directory. Readers of
// one machine may share it. Startup holds mu, so reads wait until it has returned.
type reader struct {
	o    ClientOptions
	mu   sync.RWMutex
	copy *embedded.Reader
}

func (r *reader) Startup() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.copy != nil {
		return nil
	}
	options := embedded.Options{Client: r.o.connection(), Shared: true}
	if log := r.o.log; log != nil {
		options.OnError, options.OnProgress = log.Errors(), log.Progress(r.o.store)
	}
	var err error
	r.copy, err = embedded.Open(context.Background(), r.o.metas, r.o.store, filepath.Join(r.o.mount, r.o.store), options)
	return err
}

func (r *reader) Shutdown() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.copy == nil {
		return nil
	}
	err := r.copy.Close()
	r.copy = nil
	return err
}

func keyOf(primaryKey any) ([]byte, error) {
	switch k := primaryKey.(type) {
	case string:
		return []byte(k), nil
	case []byte:
		return k, nil
	}
	return nil, fmt.Errorf("a primary key must be a string or []byte, not %T", primaryKey)
}

func (r *reader) GetBytesValue(primaryKey any, fieldName string) (bool, []byte, error) {
	k, err := keyOf(primaryKey)
	if err != nil {
		return false, nil, err
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.copy == nil {
		return false, nil, errNotStarted
	}
	value, ok := r.copy.Get(k, []byte(fieldName))
	return ok, value, nil
}

func (r *reader) GetStringValue(primaryKey any, fieldName string) (bool, string, error) {
	ok, value, err := r.GetBytesValue(primaryKey, fieldName)
	return ok, string(value), err
}

func (r *reader) MultiGetBytesValues(primaryKeys []any, fieldNames []string) ([][]byte, error) {
	keys, fields := make([][]byte, len(primaryKeys)), make([][]byte, len(fieldNames))
	for i, k := range primaryKeys {
		var err error
		if keys[i], err = keyOf(k); err != nil {
			return nil, err
		}
	}
	for i, name := range fieldNames {
		fields[i] = []byte(name)
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.copy == nil {
		return nil, errNotStarted
	}
	return r.copy.MultiGet(keys, fields), nil
}

func (r *reader) HealthCheck() (bool, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.copy == nil {
		return false, errNotStarted
	}
	return true, nil
}

// callTimeout is for one call of a writer.
const callTimeout = 10 * time.Second

type writer struct {
	o     ClientOptions
	mu    sync.Mutex
	c     *client.Client
	table *documents.Table // nil until the first call
	began bool
}

func (w *writer) Startup() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began = true
	return nil
}

func (w *writer) Shutdown() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.c
	w.c, w.table, w.began = nil, nil, false
	if c == nil {
		return nil
	}
	return c.Close()
}

// open connects on first use, since Startup does no I/O. After a failure the next call tries again.
func (w *writer) open(ctx context.Context) (*documents.Table, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.began {
		return nil, errNotStarted
	}
	if w.table != nil {
		return w.table, nil
	}
	c, err := client.Open(ctx, w.o.metas, w.o.connection()...)
	if err != nil {
		return nil, err
	}
	t, err := documents.Open(ctx, c, w.o.store)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	w.c, w.table = c, t
	return t, nil
}

func (w *writer) do(call func(ctx context.Context, t *documents.Table) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	t, err := w.open(ctx)
	if err != nil {
		return err
	}
	return call(ctx, t)
}

// about is do for a call on one document. It rejects an empty one without connecting.
func (w *writer) about(d *IKVDocument, call func(ctx context.Context, t *documents.Table) error) error {
	if d == nil || len(d.fields) == 0 {
		return errors.New("the document is empty")
	}
	return w.do(call)
}

func (w *writer) UpsertFields(d *IKVDocument) error {
	return w.about(d, func(ctx context.Context, t *documents.Table) error { return t.Upsert(ctx, d.fields) })
}

func (w *writer) DeleteFields(d *IKVDocument, fieldsToDelete []string) error {
	return w.about(d, func(ctx context.Context, t *documents.Table) error {
		return t.DeleteFields(ctx, d.fields, fieldsToDelete...)
	})
}

func (w *writer) DeleteDocument(d *IKVDocument) error {
	return w.about(d, func(ctx context.Context, t *documents.Table) error { return t.Delete(ctx, d.fields) })
}

func (w *writer) DropFieldsByName(names []string) error {
	return w.do(func(ctx context.Context, t *documents.Table) error { return t.DropLikeIKV(ctx, names, nil) })
}

func (w *writer) DropFieldsByNamePrefix(prefixes []string) error {
	return w.do(func(ctx context.Context, t *documents.Table) error { return t.DropLikeIKV(ctx, nil, prefixes) })
}

func (w *writer) DropAllFields() error {
	return w.do(func(ctx context.Context, t *documents.Table) error { return t.DropAll(ctx) })
}

func (w *writer) HealthCheck() (bool, error) {
	err := w.do(func(ctx context.Context, t *documents.Table) error { return t.Ping(ctx) })
	return err == nil, err
}
