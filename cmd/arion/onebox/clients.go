package onebox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/kv/setting"
)

const (
	// redisTable is the table that Redis clients see as database 0.
	redisTable = "temp"
	// redisMark is the name of a marker file that records that database 0 has been set up. If the user later
	// removes the mapping, the marker keeps the next start from restoring it.
	redisMark = "redis-database"
)

// welcomeClients sets up Redis database 0 and builds the connection guide that is printed after READY.
func (b *box) welcomeClients(ctx context.Context) error {
	c, err := client.Open(ctx, b.options.MetaList())
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	a := admin.New(c)
	if err := b.offerRedis(ctx, a); err != nil {
		return fmt.Errorf("set up database 0 for Redis clients: %w", err)
	}
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	b.guide = b.options.guide(tables)
	return err
}

// offerRedis maps redisTable to Redis database 0, unless this onebox has or has ever had a Redis database.
func (b *box) offerRedis(ctx context.Context, a *admin.Admin) error {
	mark := filepath.Join(b.options.Dir, redisMark)
	if _, err := os.Stat(mark); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(tables, func(t admin.Table) bool { return t.Envs[setting.RedisDatabase] != "" }) {
		err := a.SetEnvs(ctx, redisTable, map[string]string{setting.RedisDatabase: "0"})
		if errors.Is(err, client.ErrTableNotFound) || errors.Is(err, client.ErrInvalidArgument) {
			// The table does not exist, or has another data model.
			b.log.WithError(err).Info("table " + redisTable + " is not available to Redis clients")
			return nil
		}
		if err != nil {
			return err
		}
	}
	return durable.ReplaceFile(mark, nil)
}

// guide returns a text table that shows, for each kind of client, the address to connect to and the tables it
// can use.
func (o *Options) guide(tables []admin.Table) string {
	byModel := map[string][]string{}
	var databases, stores []string
	for _, t := range tables {
		if t.Envs[setting.PrimaryKey] != "" {
			stores = append(stores, t.Name)
		}
		model := cmp.Or(t.Envs[setting.ModelName], "records")
		byModel[model] = append(byModel[model], t.Name)
		if number := t.Envs[setting.RedisDatabase]; number != "" {
			databases = append(databases, number+" (table "+t.Name+")")
		}
	}
	metas, replica := strings.Join(o.advertisedMetas(), ","), o.advertised(o.replicas()[0])
	rows := [][3]string{
		{"Go, Pegasus, arion shell", metas, named("table", byModel["records"], "create NAME")},
		{"Redis", replica, named("database", databases, "envs set "+setting.RedisDatabase+" 0")},
		{"Aerospike", replica, named("namespace", byModel["bins"], "create NAME --model bins")},
		{"Oxia", replica, named("namespace", byModel["ordered"], "create NAME --model ordered")},
		{"IKV", metas, named("store", stores, "create NAME --ikv FIELD")},
		{"HTTP", "http://" + replica + "/api/v1/", named("table", byModel["records"], "create NAME")},
		{"browser", "http://" + o.advertised(o.metas()[0]) + "/console/", "all tables"},
	}
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		_, _ = fmt.Fprintf(w, "  %s\t%s\t%s\n", r[0], r[1], r[2]) // writing to a Builder cannot fail
	}
	_ = w.Flush()
	if warning := o.warning(); warning != "" {
		text.WriteString(warning + "\n")
	}
	return text.String()
}

// maxListedNames limits the number of names listed, so that each kind of client fits on one line.
const maxListedNames = 4

// named formats a noun and a list of names, such as "tables a, b". If the list is empty, the result says so and
// suggests a shell command that creates the first item. The caller supplies that command.
func named(noun string, names []string, command string) string {
	switch {
	case len(names) == 0:
		return "no " + noun + " yet: " + command
	case len(names) == 1:
		return noun + " " + names[0]
	case len(names) > maxListedNames:
		return fmt.Sprintf("%ss %s and %d more", noun, strings.Join(names[:maxListedNames], ", "), len(names)-maxListedNames)
	}
	return noun + "s " + strings.Join(names, ", ")
}
