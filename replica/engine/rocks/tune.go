package rocks

// #include "native/src/shim.h"
import "C"

import (
	"cmp"
	"fmt"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
)

var _ engine.Tuner = (*store)(nil)

// Tune implements engine.Tuner. RocksDB writes a small file for each change.
func (s *store) Tune(t setting.Tuning) error {
	if t.Scenario > setting.ScenarioBulkLoad {
		return fmt.Errorf("tune %s: unknown scenario %d", s.dir, t.Scenario)
	}
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	s.compactor.setScenario(t.Scenario)
	s.zstd.Store(t.Compression == setting.CompressionZSTD)
	last := "kLZ4Compression"
	if t.Compression == setting.CompressionZSTD {
		last = "kZSTD"
	}
	options := fmt.Appendf(nil, "write_buffer_size=%d;bottommost_compression=%s", cmp.Or(t.MemtableBytes, s.opener.cfg.MemtableBytes), last)
	return s.takeOptions("tune", C.arion_tune(s.c, ptr(options), C.size_t(len(options)), flag(!t.NoCacheFill)))
}
