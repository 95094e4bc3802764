package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/hotkey"
	"github.com/arionkv/arion/replica/load"
)

// queryCompact prints one line per selected replica with the state of its manual compaction.
func (c *Console) queryCompact(replicas []shown) (string, error) {
	var b strings.Builder
	for _, r := range replicas {
		st := c.o.Host.Compactions().Status(compact.ID{Table: r.table, Shard: r.index})
		fmt.Fprintf(&b, "%s: %s", r.Name(), strings.ToLower(st.State.String()))
		if !st.Finished.IsZero() {
			fmt.Fprintf(&b, ", last began %s and took %v", st.Began.Format(time.DateTime), st.Finished.Sub(st.Began).Round(time.Millisecond))
		}
		b.WriteByte('\n')
	}
	return b.String(), nil
}

func queryEnvs(replicas []shown) (string, error) {
	envs := make(map[string]map[string]string, len(replicas))
	for _, r := range replicas {
		envs[r.Name()] = r.Table().Envs
	}
	return asText(json.MarshalIndent(envs, "", "  "))
}

func (c *Console) duplications([]string) (string, error) {
	return asText(json.Marshal(c.o.Host.Duplications()))
}

func (c *Console) bulkLoads([]string) (string, error) {
	return asText(json.Marshal(c.o.Host.BulkLoads().Status()))
}

// ingest passes orders to ingest staged files to the bulk load runner. Its argument is a JSON
// object keyed by raft group. "OK" does not mean that anything has been ingested.
func (c *Console) ingest(args []string) (string, error) {
	var orders map[int64]ops.LoadOrder
	if len(args) != 1 || json.Unmarshal([]byte(args[0]), &orders) != nil {
		return "", errors.New("expected a JSON object with a bulk load order for each group")
	}
	c.o.Host.BulkLoads().Order(orders)
	return "OK", nil
}

// hotKeysShown per replica and kind.
const hotKeysShown = 5

type hotKeyLine struct {
	Shard    string  `json:"shard"`
	Kind     string  `json:"kind"`
	HashKey  string  `json:"hash_key"`
	Length   int     `json:"length"`
	Share    float64 `json:"share"`
	Requests float64 `json:"recent_requests"`
}

// hotKeys lists the most requested hash keys of each selected replica, for reads and writes
// separately. The counts are estimates from a sketch.
func hotKeys(replicas []shown) (string, error) {
	lines := []hotKeyLine{}
	second := time.Now().Unix()
	for _, r := range replicas {
		var model setting.Model
		if t := r.Table(); t != nil {
			model = t.Settings.Model
		}
		for _, s := range []struct {
			kind   string
			sketch *hotkey.Sketch
		}{{"read", &r.Load.Reads}, {"write", &r.Load.Writes}} {
			for _, k := range s.sketch.Top(hotKeysShown, second) {
				lines = append(lines, hotKeyLine{r.Name(), s.kind, hotkey.Text(model, k.Key), k.Length, k.Share, k.Count})
			}
		}
	}
	return asText(json.MarshalIndent(lines, "", "  "))
}

// hotClients lists the busiest clients of each selected replica. Clients are sampled, so the counts
// are scaled up by load.ClientSample.
func hotClients(replicas []shown) (string, error) {
	clients := []ops.HotClient{}
	for _, r := range replicas {
		for _, k := range r.Load.Clients.Top(hotKeysShown, time.Now().Unix()) {
			clients = append(clients, ops.HotClient{Shard: r.Name(), Client: string(k.Key), Share: k.Share, Requests: k.Count * load.ClientSample})
		}
	}
	return asText(json.Marshal(clients))
}

// heatMinutes is the longest time that a heat map may span: a day.
const heatMinutes = 24 * 60

// heat returns request counts for the last args[0] minutes. With a table name in args[1] they are
// broken down into ops.HeatRanges slot ranges; otherwise each table has a single range. Tables
// without requests are omitted.
func (c *Console) heat(args []string) (string, error) {
	if len(args) == 0 || len(args) > 2 {
		return "", errors.New("expected a number of minutes, and optionally a table")
	}
	minutes, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil || minutes < 1 || minutes > heatMinutes {
		return "", fmt.Errorf("%q is not a number of minutes from 1 to %d", args[0], heatMinutes)
	}
	replicas, _ := c.replicas(nil) // only selectors can fail
	ranges, tables := 1, map[string]*ops.Heat{}
	if len(args) == 2 {
		ranges = ops.HeatRanges
	}
	for _, r := range replicas {
		name := r.Table().Name
		if len(args) == 2 && name != args[1] {
			continue
		}
		if tables[name] == nil {
			tables[name] = ops.NewHeat(name, time.Now().Unix()/60, minutes, ranges)
		}
		r.Load.Heat.Add(tables[name])
	}
	all := []*ops.Heat{}
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		if tables[name].Requests() > 0 {
			all = append(all, tables[name])
		}
	}
	return asText(json.Marshal(all))
}

// rates lists the request and byte rates of the selected replicas, busiest first.
func rates(replicas []shown) (string, error) {
	now := time.Now()
	lines := make([]ops.Traffic, 0, len(replicas))
	for _, r := range replicas {
		v := r.Load.Rates(now)
		reads, writes := v.SplitBytes()
		lines = append(lines, ops.Traffic{
			Shard: r.Name(), Table: r.Table().Name, Leader: r.Leading(),
			Reads: v.Reads(), Writes: v.Writes(), ReadBytes: reads, WriteBytes: writes,
		})
	}
	slices.SortStableFunc(lines, func(a, b ops.Traffic) int { return cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes) })
	return asText(json.MarshalIndent(lines, "", "  "))
}

// tableParameter reads a table id, or answers 400.
func tableParameter(w http.ResponseWriter, r *http.Request, name string) (int32, bool) {
	id, err := strconv.ParseInt(r.URL.Query().Get(name), 10, 32)
	if err != nil || id <= 0 {
		http.Error(w, name+" must be a table id", http.StatusBadRequest)
		return 0, false
	}
	return int32(id), true
}

// manualCompaction counts the local replicas of a table by the state of their manual compaction.
func (c *Console) manualCompaction(w http.ResponseWriter, r *http.Request) {
	id, ok := tableParameter(w, r, "app_id")
	if !ok {
		return
	}
	counts, ok := c.o.Host.Compactions().Count(c.o.Host.OwnID(id))
	if !ok {
		http.Error(w, fmt.Sprintf("app_id=%d has no replica on this node", id), http.StatusNotFound)
		return
	}
	status := map[string]int{}
	for _, s := range []compact.State{compact.Idle, compact.Running, compact.Queued, compact.Finished} {
		status[s.String()] = counts[s]
	}
	obs.WriteJSON(w, http.StatusOK, map[string]any{"status": status})
}

// duplication serves Pegasus's duplication status endpoint with an empty object. Pegasus measures
// progress in log entries per partition, which has no equivalent here; the command
// replica.duplications reports the lag as a time.
func (c *Console) duplication(w http.ResponseWriter, r *http.Request) {
	if id, ok := tableParameter(w, r, "appid"); ok {
		if _, err := c.replicas([]string{strconv.Itoa(int(id))}); err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		}
		obs.WriteJSON(w, http.StatusOK, struct{}{})
	}
}

// asText turns the result of an encoder into that of a command.
func asText(b []byte, err error) (string, error) { return string(b), err }

func (c *Console) stat([]string) (string, error) {
	held, led := 0, 0
	c.o.Host.Each(func(_, _ int32, r *host.Replica) {
		held++
		if r.Leading() {
			led++
		}
	})
	capacity, available := c.o.Host.Space()
	return fmt.Sprintf("replicas: %d, leaders: %d, disk: %d of %d MB free", held, led, available>>20, capacity>>20), nil
}

func (c *Console) jobs([]string) (string, error) {
	return asText(json.Marshal(c.o.Host.Jobs().Status()))
}
