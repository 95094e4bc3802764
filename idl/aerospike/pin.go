package aerospike

const (
	// InfoPinTable is an Arion-specific info command with the keys namespace and number. It restricts the
	// connection to the table with that number.
	InfoPinTable = "arion-pin-table"
	// TableReplaced is an Arion-specific result code that is only sent on a connection pinned with
	// InfoPinTable. It means that the namespace now refers to a different table.
	TableReplaced uint8 = 250
)
