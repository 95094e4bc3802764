package gaps

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

const (
	// entriesPerSample is a prime, so that the samples do not fall in step with the states that a job passes.
	entriesPerSample = 509
	keptSamples      = 16
	// maxSampledRun ends a survey that would cost more than the deletes before it. That happens where scattered puts
	// destroy each gap at once.
	maxSampledRun = 16 * entriesPerSample
)

// sampler finds the parts of indexes that lose many entries. Any part may be a queue, so unlike a tally it has no
// prefix to count by.
type sampler struct {
	deletes uint64
	samples [keptSamples][]byte
	due     []request
}

// deleted counts the delete of an entry. For a sample it plans a survey around the most similar earlier one, within the
// prefix that both share. A wider gap would reach to the end of the neighbouring value, where each append would cut it.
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

// drain asks for the surveys that are due.
func (s *sampler) drain(ask func(request)) {
	for _, r := range s.due {
		ask(r)
	}
	s.due = nil
}
