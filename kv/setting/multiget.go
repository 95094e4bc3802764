package setting

// The limits of one multi-get. A table can raise the row limit with the setting MultiGetRows.
const (
	DefaultMultiGetRows = 3000
	MultiGetBytes       = 30 << 20
)
