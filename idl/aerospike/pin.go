package aerospike

const (
	// InfoPinTable is Arion's own info command, with the keys namespace and number. It confines the connection to the
	// table with that number.
	InfoPinTable = "arion-pin-table"
	// TableReplaced is Arion's own result, on such a connection only: the namespace now stands for another table.
	TableReplaced uint8 = 250
)
