package host

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/headroom"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/ops"
)

const (
	obeyedFile   = "obeyed.json"
	obeyedFormat = 1
)

// Obeyed is the last answer of the meta servers that the node acted on. It is stored with the data
// for two purposes: to detect a catalog that is older than what the node has seen, and to rebuild
// the catalog if all meta servers are lost.
type Obeyed struct {
	Format      int                        `json:"format"`
	ClusterName string                     `json:"cluster_name"`
	Position    arion.CatalogPosition      `json:"position"`
	Tables      []*arion.TableConfig       `json:"tables"`
	Replicas    []*arion.ReplicaAssignment `json:"replicas"`
	Nodes       []*arion.NodeEndpoint      `json:"nodes"`
}

// ReadObeyed reads the answer kept in a node's directory. A node that has not acted
// on any has a zero one.
func ReadObeyed(dir string) (Obeyed, error) {
	path := filepath.Join(dir, obeyedFile)
	raw, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Obeyed{}, nil
	}
	if err != nil {
		return Obeyed{}, err
	}
	var o Obeyed
	switch err := json.Unmarshal(raw, &o); {
	case err != nil:
		return Obeyed{}, fmt.Errorf("%s is damaged (%w): restore it, or remove it if meta.servers lists the same meta "+
			"servers that this node has always used", path, err)
	case o.Format != obeyedFormat:
		return Obeyed{}, fmt.Errorf(
			"%s has format %d, but this build supports only format %d: start the node with the release that wrote it", path,
			o.Format, obeyedFormat)
	}
	return o, nil
}

// write stores o durably, which must happen before the answer is acted on. It may use the headroom,
// because the answer may remove replicas, which frees the disk.
func (o Obeyed) write(dir string) error {
	o.Format = obeyedFormat
	raw, err := json.Marshal(o)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, obeyedFile)
	return headroom.Use(dir, func() error { return durable.ReplaceFile(path, append(raw, '\n')) })
}

// refusal is the error for an answer that the node must not act on, because the catalog and the
// node's state could not be shown to agree.
type refusal struct {
	why      string
	expelled bool // another process has the place of this one: nothing may stay open
}

func (r *refusal) Error() string { return r.why }

var errKept = errors.New("kept closed: the meta servers have neither assigned the replica to this node nor removed it")

// obey acts on an answer of the metas. The answer must confirm that they compared their catalog
// with the newest position that this node has seen; a lost or outdated catalog could otherwise
// order good data away. A new position is made durable first, so that the check survives a restart.
// If obey returns an error, nothing in the answer has been acted on.
func (h *Host) obey(resp *arion.SyncResponse) error {
	h.mu.Lock()
	known := h.obeyed
	nothing := len(h.slots) == 0 && len(resp.Replicas) == 0 && known == arion.CatalogPosition{} // to keep, and never was
	sameCatalog := resp.Position != nil && resp.Position.ClusterID == known.ClusterID && resp.Position.Version == known.Version
	h.mu.Unlock()
	switch {
	case resp.Position == nil || resp.Judged == nil || *resp.Judged != known:
		return &refusal{why: "the meta servers did not check their catalog against the last catalog that this node has seen"}
	case !resp.Unchanged && resp.ReleaseLevel < release.Minimum:
		return levelError(resp)
	case !resp.Unchanged && !sameCatalog && !nothing: // a later era alone is no news: a copy from before it knows as much
		o := Obeyed{ClusterName: resp.ClusterName, Position: *resp.Position, Tables: resp.Tables, Replicas: resp.Replicas, Nodes: resp.Nodes}
		if err := o.write(h.o.Dir); err != nil {
			return fmt.Errorf("ignoring the meta servers' response, because it cannot be saved to disk: %w", err)
		}
		h.mu.Lock()
		h.obeyed = *resp.Position
		h.mu.Unlock()
	}
	h.accept(resp)
	h.learnMetas(resp)
	h.converge() // requests may be waiting for the child of a split
	h.keepCopy(resp)
	return nil
}

// refuse records a refusal and logs it if the reason is new. Replicas stay open or closed as they
// are, unless the node was expelled, which converge acts on.
func (h *Host) refuse(r *refusal) {
	h.mu.Lock()
	news := h.refused != r.why
	h.refused, h.expelled = r.why, r.expelled
	err := h.refusalLocked()
	h.mu.Unlock()
	if news {
		h.log.WithError(err).Error("the meta servers reject this node; it keeps all of its data")
	}
}

func (h *Host) refusal() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.refused
}

// refusalLocked says what is wrong and what can be done.
func (h *Host) refusalLocked() error {
	if h.expelled {
		return errors.New(h.refused)
	}
	if ops.ConcernsCertificate(h.refused) {
		return fmt.Errorf("rejected by the meta servers, all data is kept: %s. The certificate is configured in tls.certs",
			h.refused)
	}
	return fmt.Errorf("rejected by the meta servers, all data is kept: %s. Do one of the following: correct "+
		"meta.servers or node.cluster, if they refer to another cluster; bring the right meta servers back, with their "+
		"directories; if they are permanently lost, run `arion meta rebuild --config FILE`; or abandon this node's "+
		"data: stop the node, move %s away, and start it as a new node", h.refused, h.o.Dir)
}
