package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
)

type tableDefinition struct {
	Partitions int               `json:"partitions"`
	Replicas   int               `json:"replicas"`
	Settings   map[string]string `json:"settings"`
}

type tableJSON struct {
	Name  string `json:"name"`
	ID    int32  `json:"id"`
	Model string `json:"model"`
	tableDefinition
}

func tableJSONOf(t admin.Table) tableJSON {
	d := tableDefinition{Partitions: t.Partitions, Replicas: t.Replicas, Settings: map[string]string{}}
	maps.Copy(d.Settings, t.Envs)
	return tableJSON{Name: t.Name, ID: t.ID, Model: t.Model(), tableDefinition: d}
}

func (c *tableCall) listTables(ctx context.Context) (any, error) {
	available, err := c.admin.ListTables(ctx, admin.StatusAvailable)
	list := []tableJSON{}
	for _, t := range available {
		list = append(list, tableJSONOf(t))
	}
	return map[string]any{"tables": list}, err
}

func (c *tableCall) getTable(ctx context.Context) (any, error) {
	t, err := c.admin.GetTable(ctx, c.table)
	return tableJSONOf(t), err
}

func (c *tableCall) createTable(ctx context.Context) (any, error) {
	var d tableDefinition
	if err := c.decode(&d); err != nil {
		return nil, err
	}
	for name, value := range d.Settings {
		d.Settings[name] = duration.InSetting(name, value)
	}
	c.settings = settingsAmong(slices.Collect(maps.Keys(d.Settings)))
	options := admin.CreateOptions{Partitions: d.Partitions, Replicas: d.Replicas, Envs: d.Settings}
	_, err := c.admin.CreateTable(ctx, c.table, options)
	return nil, err
}

// dropTable requires the table's name to be repeated in the confirm parameter. HTTP clients resolve ".." in
// paths, so a DELETE meant for a record could otherwise turn into a DELETE of its table.
func (c *tableCall) dropTable(ctx context.Context) (any, error) {
	name := c.table
	if c.http.URL.Query().Get("confirm") != name {
		return nil, fmt.Errorf("%w: to drop the whole table, add confirm=%s", client.ErrInvalidArgument, name)
	}
	id, err := strconv.ParseInt(cmp.Or(c.http.URL.Query().Get("table_id"), "0"), 10, 32)
	if err != nil {
		return nil, fmt.Errorf("%w: table_id: %w", client.ErrInvalidArgument, err)
	}
	options := admin.DropOptions{ID: int32(id), FailIfMissing: true}
	if query := c.http.URL.Query(); query.Has("reserve") {
		reserve, ok := duration.TTL(query.Get("reserve"))
		if !ok || reserve == 0 {
			return nil, fmt.Errorf("%w: reserve must be at least one second, for example 1 or 2d", client.ErrInvalidArgument)
		}
		options.Reserve = reserve
	}
	return nil, c.admin.DropTable(ctx, name, options)
}

type indexDefinition struct {
	Paths         []string `json:"paths"`
	SortKeyPrefix string   `json:"sort_key_prefix,omitempty"`
}

type indexJSON struct {
	Name string `json:"name"`
	indexDefinition
	Ready   bool `json:"ready"`
	Percent int  `json:"percent"`
}

func (c *tableCall) describeIndex(ctx context.Context, x admin.Index) (indexJSON, error) {
	percent, err := toolapi.Of(c.client.Table(c.table)).IndexProgress(ctx, x.Name)
	if errors.Is(err, client.ErrNoIndex) { // some shard has not received the new index yet
		percent, err = 0, nil
	}
	d := indexDefinition{Paths: x.Paths, SortKeyPrefix: x.SortKeyPrefix}
	return indexJSON{Name: x.Name, indexDefinition: d, Ready: percent == 100, Percent: percent}, err
}

func (c *tableCall) listIndexes(ctx context.Context) (any, error) {
	indexes, err := c.admin.Indexes(ctx, c.table)
	if err != nil {
		return nil, err
	}
	list := make([]indexJSON, len(indexes))
	for i, x := range indexes {
		if list[i], err = c.describeIndex(ctx, x); err != nil {
			return nil, err
		}
	}
	return map[string]any{"indexes": list}, nil
}

func (c *tableCall) getIndex(ctx context.Context) (any, error) {
	indexes, err := c.admin.Indexes(ctx, c.table)
	if err != nil {
		return nil, err
	}
	for _, x := range indexes {
		if x.Name == c.index {
			return c.describeIndex(ctx, x)
		}
	}
	return nil, fmt.Errorf("the table has %w %q", client.ErrNoIndex, c.index)
}

func (c *tableCall) createIndex(ctx context.Context) (any, error) {
	var d indexDefinition
	if err := c.decode(&d); err != nil {
		return nil, err
	}
	x := admin.Index{Name: c.index, Paths: d.Paths, SortKeyPrefix: d.SortKeyPrefix}
	c.settings = []string{setting.RecordIndexesName}
	return nil, c.admin.StartIndex(ctx, c.table, x)
}

func (c *tableCall) dropIndex(ctx context.Context) (any, error) {
	c.settings = []string{setting.RecordIndexesName}
	return nil, c.admin.DropIndex(ctx, c.table, c.index)
}
