package engine

import (
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// Layer forwards all calls, including those of the optional interfaces, to the underlying Engine. An engine
// that wraps another one embeds a Layer and overrides only the methods it needs.
type Layer struct{ Engine }

// GetFromMemory implements MemoryReader.
func (l Layer) GetFromMemory(key, dst []byte) ([]byte, bool, error) {
	return GetFromMemory(l.Engine, key, dst)
}

// MultiGetFromMemory implements MemoryReader.
func (l Layer) MultiGetFromMemory(keys [][]byte, p *Page) error {
	return MultiGetFromMemory(l.Engine, keys, p)
}

// GetCached implements RowCache.
func (l Layer) GetCached(key, dst []byte) ([]byte, bool) {
	value, ok, _ := GetCached(l.Engine, key, dst)
	return value, ok
}

// Tune implements Tuner. It does nothing if the underlying engine is not a Tuner.
func (l Layer) Tune(t setting.Tuning) error {
	if tuner, ok := l.Engine.(Tuner); ok {
		return tuner.Tune(t)
	}
	return nil
}

// SizeOf implements Sizer. It returns 0 if the underlying engine is not a Sizer.
func (l Layer) SizeOf(lower, upper []byte) uint64 {
	if s, ok := l.Engine.(Sizer); ok {
		return s.SizeOf(lower, upper)
	}
	return 0
}

// VerifyFile implements Verifier. It returns nil if the underlying engine is not a Verifier.
func (l Layer) VerifyFile(path string) error {
	if v, ok := l.Engine.(Verifier); ok {
		return v.VerifyFile(path)
	}
	return nil
}

// Purge implements Purger. It does nothing if the underlying engine is not a Purger.
func (l Layer) Purge(owned key.Slots) {
	if p, ok := l.Engine.(Purger); ok {
		p.Purge(owned)
	}
}
