package transfer

// An import resumes by skipping as many records as it had read. Releases have made different numbers of records of some
// files, and each such change has a revision.
const (
	countsNoEmptyRows    = 2 // and makes a record of a column called expires
	countsFolders        = 3 // of a partitioned data set, and rejects a hash of an RDB file whole
	countsNewestChanges  = 4 // of DynamoDB only, and makes records of the index of pandas and under compound ids
	countsUnindentedJSON = 5 // as one document, although lines within it begin with a brace
	countsSettledHeaders = 6 // whatever the key is, stores unnamed columns, and gives each sheet its own keys
	countsRivalHeaders   = 7 // and the rows below them, and spreads a row that has a tab behind a quote

	// CountRevision is the revision of this release.
	CountRevision = countsRivalHeaders
)

// OldestEqualCount returns the oldest revision that counts alike all the records which r has read so far.
func OldestEqualCount(r Reader) int {
	if t := asTextReader(r); t != nil {
		return max(t.revision, countsNoEmptyRows)
	}
	if IsRDB(r) {
		return countsFolders
	}
	return 1
}

// RowsOf counts the rows of which r has made records so far, and those that it has skipped. Every other row is the
// header, is empty, or has been returned as a *Malformed.
func RowsOf(r Reader) (mapped, skipped int64) {
	if t := asTextReader(r); t != nil {
		return t.mapped, t.warnings.skipped
	}
	return 0, 0
}

func (m *mapper) countedSince(revision int) { m.revision = max(m.revision, revision) }

// spreadSince is countedSince for a change that matters only if each cell is a record.
func (m *mapper) spreadSince(revision int) {
	if m.Spread {
		m.countedSince(revision)
	}
}
