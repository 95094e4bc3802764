package gaps

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

const (
	// entriesPerSample is the number of deleted index entries per sample. It is prime so that sampling does not
	// synchronise with a periodic pattern, such as the states that each job in a queue passes through.
	entriesPerSample = 509
	keptSamples      = 16
	// maxSampledRun stops a survey that would cost more than the deletes that triggered it. This happens where
	// scattered puts immediately destroy each gap.
	maxSampledRun = 16 * entriesPerSample
)

// A sampler finds the key ranges of indexes in which many entries are being deleted. Any range of an index
// can act as a queue, so it samples the deletes instead of counting them by prefix as tally does.
type sampler struct {
	deletes uint64
	samples [keptSamples][]byte
	due     []request
}

// deleted records the deletion of an index entry. If the entry is chosen as a sample, the method finds the
// earlier sample that shares the longest prefix with it. It then schedules a survey (a background scan for dead
// entries) around that sample, limited to the keys with the shared prefix. Without this limit, the gap would
// extend to the end of the neighbouring indexed value, and every append there would split the gap.
func (s *sampler) deleted(entry []byte) {
	s.deletes++
	if s.deletes%entriesPerSample != 0 {
		return
	}
	var nearest, prefix []byte
	for _, earlier := range s.samples {
		shared := engine.CommonPrefix(earlier, entry)
		if len(shared) > len(prefix) {
			nearest, prefix = earlier, shared
		}
	}
	if len(prefix) >= engine.FieldEntryHeadLen {
		bounds := kv.Span{Lower: prefix, Upper: key.Successor(prefix)}
		s.due = append(s.due, request{bounds: bounds, at: nearest, maxPassed: maxSampledRun})
	}
	s.samples[s.deletes/entriesPerSample%keptSamples] = bytes.Clone(entry)
}

// drain passes each pending survey request to ask.
func (s *sampler) drain(ask func(request)) {
	for _, r := range s.due {
		ask(r)
	}
	s.due = nil
}
