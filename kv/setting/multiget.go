package setting

// The limits of one multi-get. A table can raise the number of rows with MultiGetRows.
const (
	DefaultMultiGetRows = 3000
	MultiGetBytes       = 30 << 20
)
