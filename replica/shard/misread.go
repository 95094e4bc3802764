package shard

// logMisread is the engine's Options.Misread.
func (m *machine) logMisread(difference error) {
	m.log.WithError(difference).Error("a direct read differed from RocksDB, " +
		"which now answers all reads of this replica; set replica.direct_gets to false")
}
