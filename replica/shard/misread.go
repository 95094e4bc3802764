package shard

// logMisread is the callback for the engine's Options.Misread. It logs that a direct read returned a
// different result from RocksDB.
func (m *machine) logMisread(difference error) {
	m.log.WithError(difference).Error("a direct read returned a different result from RocksDB; all reads of this " +
		"replica now use RocksDB; set replica.direct_gets to false")
}
