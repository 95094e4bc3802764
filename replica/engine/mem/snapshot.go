package mem

import "github.com/arionkv/arion/replica/engine"

// A snapshot reads from a frozen copy of the engine.
type snapshot struct {
	engine.Reader
	close func()
}

// NewSnapshot implements engine.Engine.
func (e *Engine) NewSnapshot(engine.SnapshotOptions) (engine.Snapshot, error) {
	view, err := e.view()
	if err != nil {
		return nil, err
	}
	frozen := &Engine{dir: e.dir, tree: view}
	id := e.iters.Add(engine.IterOptions{Label: "snapshot"}, frozen.Crash)
	return &snapshot{frozen, func() {
		frozen.Crash()
		e.iters.Remove(id)
	}}, nil
}

func (*snapshot) Verbatim() bool { return true }

func (s *snapshot) Close() { s.close() }
