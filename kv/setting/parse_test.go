package setting

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSizes(t *testing.T) {
	const name = "changes.max_bytes"
	for text, want := range map[string]uint64{"1048576": 1 << 20, "1048577B": 1<<20 + 1, "1024K": 1 << 20, "3mb": 3 << 20, "1G": 1 << 30, "1024GB": 1 << 40} {
		v, err := Parse(map[string]string{name: text})
		require.NoError(t, err)
		require.Equal(t, want, v.Changes.MaxBytes, text)
	}
	// The last one is 1 GB once it has overflowed.
	for _, text := range []string{"", "MB", "1023KB", "1025GB", "1.5GB", "1 GB", "1GiB", "1KM", "-1G", "17179869185G"} {
		require.ErrorContains(t, Check(name, text), "not a size from 1048576 to 1099511627776 bytes", text)
	}
}

func TestBothSidesOfEachLimit(t *testing.T) {
	for _, c := range []struct{ name, taken, refused string }{
		{MaxValueSize, "1KB", "1023"},
		{MaxValueSize, "16MB", "16777217"},
		{KeepChanges, "2147483647", "2147483648"},
		{Shards, "1", "0"},
		{Shards, "4", "6"},
		{Shards, "65536", "131072"},
		{CompactOnce, "253402300799", "253402300800"},
		{"manual_compact.periodic.trigger_time", everyHourAndMore()[len("00:00,"):], everyHourAndMore()},
	} {
		require.NoError(t, Check(c.name, c.taken))
		require.Error(t, Check(c.name, c.refused), c)
	}
}

// A word means its position in a list, which has to be that of its constant.
func TestWordsMeanTheirConstants(t *testing.T) {
	of := func(name, text string) Values {
		v, err := Parse(map[string]string{name: text})
		require.NoError(t, err)
		return v
	}
	require.Equal(t, []Model{ModelRecords, ModelOrdered, ModelBins}, []Model{defaults.Model, of(ModelName, "ordered").Model, of(ModelName, "bins").Model})
	require.Equal(t, []KeyOrder{Hierarchical, Natural}, []KeyOrder{defaults.KeyOrder, of(KeyOrderName, "natural").KeyOrder})
	require.Equal(t, []Audited{AuditNone, AuditAll}, []Audited{defaults.Audit, of("audit", "all").Audit})
	require.Equal(t, ScenarioPreferWrite, of(UsageScenario, "prefer_write").Tuning.Scenario)
	require.Equal(t, Deny{Reads: true}, of(DenyClients, "timeout*read").Deny)
	require.Zero(t, defaults.Tuning, "an engine opens with the zero Tuning")
}

func TestWhichModelsCanBeDuplicated(t *testing.T) {
	toArion, toPegasus := Duplication{}, Duplication{PegasusID: 1}
	require.NoError(t, errors.Join(toArion.Supports(ModelRecords), toArion.Supports(ModelBins), toPegasus.Supports(ModelRecords)))
	require.ErrorContains(t, toPegasus.Supports(ModelBins), `only tables with the "records" data model`)
	require.ErrorContains(t, toArion.Supports(ModelOrdered), ArchiveChanges, "it names the alternative")
	require.Error(t, toPegasus.Supports(ModelOrdered))
}
