package transfer

// An import resumes by skipping the number of records that it had already read. Some files yield a different
// number of records in different releases, so resuming across releases could skip the wrong records. Each
// change to the counting therefore has a revision number.
const (
	countsNoEmptyRows    = 2 // empty rows are not counted; a column named expires becomes a record
	countsFolders        = 3 // folders of a partitioned data set count; a hash in an RDB file is rejected as a whole
	countsNewestChanges  = 4 // only DynamoDB's newest changes count; pandas indexes and compound IDs yield records
	countsUnindentedJSON = 5 // JSON is one document even if inner lines start with a brace
	// headers are found regardless of the key; unnamed columns are stored; each sheet has its own keys
	countsSettledHeaders = 6
	countsRivalHeaders   = 7 // rival headers and the rows below them count; a row with a tab after a quote is spread

	// CountRevision is the counting revision of this release.
	CountRevision = countsRivalHeaders
)

// OldestEqualCount returns the oldest revision of the record-counting rules that yields the same records as the
// current revision. It considers only the input that r has read so far.
func OldestEqualCount(r Reader) int {
	if t := asTextReader(r); t != nil {
		return max(t.revision, countsNoEmptyRows)
	}
	if IsRDB(r) {
		return countsFolders
	}
	return 1
}

// RowsOf returns the number of rows that r has converted to records so far, and the number that it has
// skipped. All other rows were headers, were empty, or were returned as a *Malformed.
func RowsOf(r Reader) (mapped, skipped int64) {
	if t := asTextReader(r); t != nil {
		return t.mapped, t.warnings.skipped
	}
	return 0, 0
}

func (m *mapper) countedSince(revision int) { m.revision = max(m.revision, revision) }

// spreadSince notes that the file's record count depends on the given revision of the counting rules. Unlike
// countedSince, it has an effect only with Options.Spread, which stores each cell as a separate record.
func (m *mapper) spreadSince(revision int) {
	if m.Spread {
		m.countedSince(revision)
	}
}
