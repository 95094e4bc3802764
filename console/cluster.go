package console

import (
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/arionkv/arion/ops"
)

// The answer of the call cluster. Numbers that are not known are null.
type clusterView struct {
	At       time.Time     `json:"at"`
	State    string        `json:"state"` // well, warning, critical, or limited: the user may not see it
	Summary  string        `json:"summary"`
	Findings []findingView `json:"findings"`
	Metas    []metaView    `json:"metas"`
	Known    bool          `json:"known"` // the meta servers told of nodes and tables
	Nodes    []nodeView    `json:"nodes"`
	Zones    []zoneView    `json:"zones,omitempty"`
	Tables   []tableView   `json:"tables"`
	Drains   []jobView     `json:"drains"`
	// MayChange is empty, or why this browser may only look.
	MayChange string `json:"may_change"`
	// User is who has logged in; empty where nobody is asked to.
	User string `json:"user"`
	// Login differs for each login, also of the same user.
	Login string `json:"login,omitempty"`
	// Rights are the user's rights on the cluster, and RightsAnywhere the rights on tables of some name.
	Rights         *string `json:"rights,omitempty"`
	RightsAnywhere *string `json:"rights_anywhere,omitempty"`
}

type findingView struct {
	Severity string `json:"severity"`
	Subject  string `json:"subject"`
	What     string `json:"what"`
	Evidence string `json:"evidence"`
	Next     []Step `json:"next"`
	Code     string `json:"code"`
}

type metaView struct {
	Address string `json:"address"`
	Error   string `json:"error"`
	Leads   bool   `json:"leads"`
}

type loadView struct {
	Reads  *float64 `json:"reads_per_sec"`
	Writes *float64 `json:"writes_per_sec"`
	Scans  *float64 `json:"scans_per_sec"`
}

type nodeView struct {
	Address string `json:"address"`
	Name    string `json:"name"`  // the address that it advertises
	State   string `json:"state"` // alive, silent or dead
	Error   string `json:"error"`
	Version string `json:"version"`
	Zone    string `json:"zone"`
	// Started is the Unix second at which its process began, and with it its counts of requests.
	Started int64 `json:"started"`
	loadView
	Failed        *float64   `json:"failed_per_sec"`
	ReadP99       *float64   `json:"read_p99_ms"`
	WriteP99      *float64   `json:"write_p99_ms"`
	CPU           *float64   `json:"cpus"`
	MemoryBytes   *float64   `json:"memory_bytes"`
	FreeBytes     int64      `json:"free_bytes"`
	CapacityBytes int64      `json:"capacity_bytes"`
	Disks         []ops.Disk `json:"disks,omitempty"`
	Leaders       int        `json:"leaders"`
	Replicas      int        `json:"replicas"`
	CatchingUp    int        `json:"catching_up"`
	Slowed        int        `json:"slowed_replicas"`
}

type tableView struct {
	ID         int32  `json:"id"`
	Name       string `json:"name"`
	Model      string `json:"model"`
	Partitions int    `json:"partitions"`
	Shards     int    `json:"shards"`
	Whole      int    `json:"whole"`    // shards with all replicas
	Writable   int    `json:"writable"` // shards with a leader and a majority
	Replicas   int    `json:"replicas"`
	Bytes      int64  `json:"bytes"` // of the largest replica of each shard
	Records    int64  `json:"estimated_records"`
	loadView
	ReadP99  *float64 `json:"read_p99_ms"`
	WriteP99 *float64 `json:"write_p99_ms"`
	Delayed  *float64 `json:"delayed_per_sec"` // by throttling
	Rejected *float64 `json:"rejected_per_sec"`

	Protection ops.Protection `json:"protection"`
	// Backup is the best copy in Protection that is not a duplicate.
	Backup *backupView `json:"backup,omitempty"`
	// BackupUnknown is set if no backup was found, but not all locations could be examined.
	BackupUnknown bool `json:"backup_unknown,omitempty"`

	QueueP99   *float64           `json:"queue_p99_ms"`
	Rejections map[string]float64 `json:"busy_per_sec,omitempty"` // by cause
	Overload   float64            `json:"overload_per_sec"`
	CatchingUp int                `json:"catching_up"`

	Rights   *string       `json:"rights,omitempty"`
	KeyOrder string        `json:"key_order,omitempty"`
	Troubles []troubleView `json:"troubles,omitempty"`
}

// troubleView says what a shard lacks, and what its repair waits for.
type troubleView struct {
	Shard      int    `json:"shard"`
	Text       string `json:"text"`
	CatchingUp bool   `json:"catching_up"`
}

func troubleViews(now *ops.Cluster, t *ops.Table) (all []troubleView) {
	for _, p := range t.Places {
		if text := now.TroubleOf(t, p.Index); text != "" {
			lags := slices.ContainsFunc(now.Progress, func(s ops.Progress) bool {
				return s.Table == t.ID && int(s.Shard) == p.Index && len(s.Lags) > 0
			})
			all = append(all, troubleView{p.Index, text, lags})
		}
	}
	return all
}

// backupView is the most recent state of a table that a backup could restore.
type backupView struct {
	Plan     string  `json:"plan"`
	Archived bool    `json:"archived"`
	Age      float64 `json:"age_seconds"`
}

func viewOfBackup(p ops.Protection) *backupView {
	name, age, archived := p.Restorable()
	if name == "" {
		return nil
	}
	return &backupView{Plan: name, Archived: archived, Age: float64(age)}
}

type jobView struct {
	Name    string `json:"name"`
	State   string `json:"state"`
	Percent *int   `json:"percent"`
	Left    string `json:"left"`
}

// cluster serves the overview. It responds with 200 even if no meta server can be reached, and
// presents that failure as the state of the cluster.
func (v *visitor) cluster(w http.ResponseWriter, r *http.Request) {
	asked, err := v.ask(r.Context())
	if err != nil {
		now := &ops.Cluster{At: time.Now()}
		for _, addr := range v.metas() {
			now.Metas = append(now.Metas, &ops.Server{Addr: addr, Err: err})
		}
		answer(w, http.StatusOK, v.viewOf(now, now, r))
		return
	}
	before, now := v.looks.take(r.Context(), asked)
	view := v.viewOf(before, now, r)
	if v.named() && view.Known {
		view.addRights(r.Context(), asked)
	}
	answer(w, http.StatusOK, view)
}

func (v *visitor) viewOf(before, now *ops.Cluster, r *http.Request) clusterView {
	view := viewOf(before, now)
	view.MayChange, view.User = textOf(v.mayChange(r)), v.proof.User
	if v.named() {
		view.Login = v.id
	}
	if v.proof.Token != "" {
		view.User = "a token"
	}
	if now.Limited { // every client knows the meta servers, and the pages link to their consoles
		for _, addr := range v.metas() {
			view.Metas = append(view.Metas, metaView{Address: addr})
		}
	}
	return view
}

// viewOf builds the overview from two surveys. Rates are computed from their difference, and
// everything else from now. Findings come sorted by severity, so the first decides the state. Lists
// are empty rather than nil, because the pages do not expect null.
func viewOf(before, now *ops.Cluster) clusterView {
	found := ops.Findings(before, now)
	v := clusterView{At: now.At, State: "well", Summary: ops.Summary(now, found), Known: now.Nodes != nil || now.Limited,
		Findings: []findingView{}, Metas: []metaView{}, Nodes: nodeViews(before, now), Tables: tableViews(before, now), Drains: []jobView{}}
	v.Zones = viewOfZones(now.Topology)
	addStrain(&v, now)
	for _, f := range found {
		v.Findings = append(v.Findings,
			findingView{f.Severity.String(), f.Subject, f.What, f.Evidence, StepsOf(f.Next), f.Code})
	}
	if len(found) > 0 && found[0].Severity != ops.Note {
		v.State = found[0].Severity.String()
	}
	if now.Limited {
		v.State = "limited"
	}
	for _, m := range now.Metas {
		v.Metas = append(v.Metas, metaView{Address: m.Addr, Error: textOf(m.Err), Leads: m.Addr == now.MetaLeader})
	}
	for _, j := range now.Drains {
		v.Drains = append(v.Drains, jobView{Name: j.Name(), State: j.State, Left: j.Left})
	}
	return v
}

func nodeViews(before, now *ops.Cluster) []nodeView {
	all := make([]nodeView, 0, len(now.Nodes))
	loads := ops.NodeLoads(before, now)
	for i, n := range now.Nodes {
		l := loads[i]
		all = append(all, nodeView{
			Address: n.Addr, Name: n.Advertised(), State: n.State(), Error: textOf(n.Err), Version: n.Version,
			Zone:    now.Zones[n.Advertised()],
			Started: int64(n.Metrics.Sum("process_start_time_seconds")), loadView: viewOfLoad(l.Load),
			Failed: known(l.Failed), ReadP99: known(1000 * l.ReadP99), WriteP99: known(1000 * l.WriteP99),
			CPU: known(l.CPU), MemoryBytes: known(l.Memory), FreeBytes: n.Free, CapacityBytes: n.Capacity, Disks: n.Disks,
			Leaders: ops.Leaders(n.Replicas), Replicas: len(n.Replicas),
		})
	}
	return all
}

func tableViews(before, now *ops.Cluster) []tableView {
	all := make([]tableView, 0, len(now.Tables))
	loads, sizes := ops.TableLoads(before, now), ops.Sizes(now.Nodes)
	services := ops.TableServices(before, now)
	for _, t := range now.Tables {
		s := services[t.Name]
		whole, writable, _ := ops.Health(t.Places)
		size, protection := sizes[t.ID].Total(), now.Coverage.Of(t.ID)
		backup := viewOfBackup(protection)
		all = append(all, tableView{
			ID: t.ID, Name: t.Name, Partitions: t.Partitions, Shards: len(t.Places), Whole: whole, Writable: writable, Replicas: t.Replicas,
			Bytes: sizes[t.ID].Largest(), Records: size.Records, loadView: viewOfLoad(loads[t.Name]), Model: t.Model,
			ReadP99: known(1000 * s.ReadP99), WriteP99: known(1000 * s.WriteP99), Delayed: known(s.Delayed), Rejected: known(s.Rejected),
			QueueP99: known(1000 * s.QueueP99), Rejections: s.Rejections,
			Protection: protection, Backup: backup,
			BackupUnknown: backup == nil && (now.Coverage == nil || now.Coverage.Incomplete),
			KeyOrder:      t.KeyOrder, Troubles: troubleViews(now, &t),
		})
	}
	return all
}

func viewOfLoad(l ops.Load) loadView {
	return loadView{known(l.Reads), known(l.Writes), known(l.Scans)}
}

// known returns nil for NaN and infinities, which encoding/json refuses. Package ops uses NaN for a
// figure that it could not measure.
func known(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
