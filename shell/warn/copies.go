package warn

// Warnings of exports and copies.
var (
	CopyFinished = Define("copy-finished",
		"The cursor file belongs to a finished copy, so nothing was read.")
	EphemeralSkipped = Define("ephemeral-skipped",
		"Ephemeral records are not exported.")
	EscapesWritten = Define("escapes-written",
		"An export wrote escapes that only `import` decodes.")
	ExportIncomplete = Define("export-incomplete",
		"An export stopped early, and left the target file unchanged.")
	FormulaExported = Define("formula-exported",
		"A spreadsheet may run an exported cell as a formula.")
	HashExpiryConverted = Define("hash-expiry-converted",
		"The expiry of a Redis hash became the TTL of each of its records.")
	HashExpiryLost = Define("hash-expiry-lost",
		"A table was swapped during a copy, and may lack the expiries of some hashes.")
	JSONLinesWritten = Define("json-lines-written",
		"An export wrote JSON Lines, although the file's extension suggests another format.")
	KeysNotCopied = Define("keys-not-copied",
		"The source has keys that were not copied.")
	KeysRejected = Define("keys-rejected",
		"The table rejected keys of a copy.")
	NothingCompared = Define("nothing-compared",
		"A comparison found no keys in the source.")
	SurplusKeys = Define("surplus-keys",
		"The table had keys that are not in the source.")
	TargetNotEmpty = Define("target-not-empty",
		"The target of a copy already has records.")
)
