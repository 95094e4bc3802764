package sim

import (
	"bytes"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/linear"
)

// bulkLoad loads new values into two cells of every key. For the history it is a write of each key
// that lasts as long as the load.
func (r *run) bulkLoad(t *table, _ args) error {
	if t.model != records {
		return errSkipped
	}
	loaded, folder := content{}, r.freshName("load")
	for _, key := range keys {
		loaded[key] = linear.Row{t.newValue(), t.newValue()}
	}
	if err := writeLoad(filepath.Join(t.site.BackupDir(), folder), loaded); err != nil {
		return err
	}
	calls := t.beginOnAll(func(key string) linear.Input { return linear.Input{Kind: linear.MultiPut, Hash: key, Row: loaded[key]} })
	succeeded := func() (bool, error) {
		info, err := t.describe(r.ctx)
		load, _ := setting.ParseBulkLoad(info.Envs[setting.BulkLoadName]) // none has no state
		if load.Running() {
			err = errors.New("the load is still running")
		}
		return load.URL == "file:"+folder && load.State == setting.LoadSucceeded, err
	}
	if err := r.change(t.site, succeeded, "bulk_load start %s file:%s --wait", t.name, folder); err != nil {
		return err
	}
	for _, c := range calls {
		c.end(linear.Output{})
	}
	return nil
}

// A loadRecord is in a file of a load. Real files are tables of RocksDB, which does not run in
// virtual time, so these are JSON.
type loadRecord struct{ Key, Value []byte }

// writeLoad writes a folder as pegasus-spark does, with one partition.
func writeLoad(dir string, loaded content) error {
	const header = 12 // of a value: no expiry and no time
	var all []loadRecord
	for hashKey, row := range loaded {
		for cell, value := range row {
			if value != "" {
				all = append(all, loadRecord{key.Append(nil, []byte(hashKey), []byte(cellName(cell))), append(make([]byte, header), value...)})
			}
		}
	}
	slices.SortFunc(all, func(a, b loadRecord) int { return bytes.Compare(a.Key, b.Key) })
	file, err := json.Marshal(all)
	listing := fmt.Appendf(nil, `{"files":[{"name":"1.sst","size":%d,"md5":"%x"}],"file_total_size":%[1]d}`, len(file), md5.Sum(file))
	return errors.Join(err,
		os.MkdirAll(filepath.Join(dir, "0"), 0o700),
		os.WriteFile(filepath.Join(dir, "bulk_load_info"), []byte(`{"partition_count":1}`), 0o600),
		os.WriteFile(filepath.Join(dir, "0", "bulk_load_metadata"), listing, 0o600),
		os.WriteFile(filepath.Join(dir, "0", "1.sst"), file, 0o600),
	)
}

func readLoadFile(path string, visit func(key, value []byte) error) error {
	var all []loadRecord
	file, err := fsys.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(file, &all)
	}
	for i := 0; err == nil && i < len(all); i++ {
		err = visit(all[i].Key, all[i].Value)
	}
	return err
}
